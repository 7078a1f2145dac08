"""Property tests for the state machine: total, deterministic and snapshot-safe."""

from __future__ import annotations

from typing import Any

from hypothesis import given
from hypothesis import strategies as st
from msgspec import UNSET

from engine.core.errors import ChronosError
from engine.model.jobs.canary import CanaryRule
from engine.model.pause import Pause
from engine.model.pause_document import parse_scope
from engine.model.runs.backfill import Backfill
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Lease, Status
from engine.model.runs.redrive import Redrive
from engine.raft.replica import Replica
from engine.state.entry import Entry, decode, encode
from engine.state.messages import Accepted, Rejected
from engine.state.messages.backfills import BeginBackfill, CancelBackfill, StartBackfill
from engine.state.messages.canaries import EndCanary, RaiseCanary
from engine.state.messages.cluster import Barrier, ClaimLeadership
from engine.state.messages.executions import (
    Begin,
    CancelExecution,
    Fire,
    LoseAttempts,
    LostAttempt,
    RecordExecutions,
    RecoverExecutions,
    Skip,
    StartExecutions,
    TriggerJob,
)
from engine.state.messages.jobs import CreateJobs, DeleteJob, DisableJob, EnableJob, UpdateJob
from engine.state.messages.pauses import PauseJobs, ResumeJobs
from engine.state.messages.redrives import BeginRedrive, StartRedrive
from engine.state.messages.targets import GiveUpRuns, PutOff, PutOffAttempts
from engine.state.messages.templates import PublishTemplate, WithdrawTemplate
from engine.state.messages.workers import (
    AttemptOutput,
    ClaimAttempts,
    DismissWorker,
    EndLeases,
    NoteWorkers,
    RegisterWorker,
    ReportAttempts,
)
from tests.kit.imported_runs import batch, run
from tests.kit.jobs import SECOND, new_job, spec

JOBS = ["job_a", "job_b", "job_c"]
EXECUTIONS = ["exe_1", "exe_2"]
instants = st.integers(0, 100 * SECOND)
soon = st.sampled_from([10 * SECOND, 20 * SECOND, 30 * SECOND, None])
job_ids = st.sampled_from(JOBS)
fires = st.builds(
    Fire, job_ids, st.integers(1, 2), st.sampled_from([10 * SECOND, 20 * SECOND]), soon
)
skips = st.builds(
    Skip,
    job_ids,
    st.integers(1, 2),
    st.sampled_from([10 * SECOND, 20 * SECOND]),
    instants,
    st.integers(1, 9),
    soon,
    st.text(max_size=5),
)
epochs = st.integers(0, 12)
results = st.builds(
    AttemptResult,
    execution_id=st.sampled_from(EXECUTIONS),
    attempt=st.integers(1, 3),
    outcome=st.sampled_from(list(AttemptOutcome)),
    started_us=instants,
    finished_us=instants,
    error=st.text(max_size=5),
    lease=st.sampled_from([UNSET, UNSET, Lease(until_us=20 * SECOND, silence_us=5 * SECOND)]),
)


def _create(name: str, policy: str) -> CreateJobs:
    return CreateJobs(jobs=(new_job(name, concurrency=policy, retry_policy={"max_attempts": 2}),))


def _on(host: str) -> dict[str, Any]:
    """Return the fields of a job that runs a command on `host`."""
    command = {"run": "true", "labels": {"host": host}}
    return {"webhook": None, "dispatch": {"type": "command", "command": command}}


def _create_command(name: str, host: str) -> CreateJobs:
    return CreateJobs(jobs=(new_job(name, **_on(host)),))


workers = st.sampled_from(["w1", "w2"])
sessions = st.sampled_from(["s1", "s2"])
pauses = st.builds(
    Pause,
    id=st.sampled_from(["pau_1", "pau_2"]),
    scope=st.sampled_from(["all", "job:job_a", "tag:team=data", "namespace:default"]).map(
        parse_scope
    ),
    from_us=instants,
    until_us=st.none() | instants,
    note=st.text(max_size=5),
    by=st.just("alice"),
)
commands: st.SearchStrategy[Any] = st.one_of(
    st.builds(_create, st.sampled_from("abc"), st.sampled_from(["allow", "forbid", "replace"])),
    st.builds(ClaimLeadership, node=st.sampled_from(["n1", "n2"]), nonce=st.text()),
    st.builds(
        UpdateJob,
        id=job_ids,
        spec=st.sampled_from([spec("a"), spec("b", schedule="@every 20s"), spec("a", **_on("x"))]),
        enabled=st.booleans(),
        next_us=soon,
        if_version=st.one_of(st.none(), st.integers(1, 3)),
    ),
    st.builds(
        UpdateJob,
        id=job_ids,
        spec=st.sampled_from([spec(name, timeout="9s") for name in "abc"]),
        enabled=st.booleans(),
        next_us=soon,
        canary=st.just(CanaryRule(steps=(20, 50))),
    ),
    st.builds(EndCanary, job_id=job_ids, version=st.integers(2, 4), is_promoted=st.booleans()),
    st.builds(RaiseCanary, job_id=job_ids, version=st.integers(2, 4), step=st.integers(0, 2)),
    st.builds(DeleteJob, id=job_ids),
    st.builds(EnableJob, id=job_ids, next_us=soon),
    st.builds(DisableJob, id=job_ids),
    st.builds(PauseJobs, pause=pauses),
    st.builds(ResumeJobs, id=st.sampled_from(["pau_1", "pau_2"])),
    st.builds(
        StartBackfill,
        backfill=st.builds(
            Backfill,
            id=st.sampled_from(["bfl_1", "bfl_2"]),
            job_id=job_ids,
            spans=st.just(((0, 100 * SECOND),)),
            total=st.integers(1, 3),
            next_us=soon,
            parallel=st.integers(1, 2),
        ),
    ),
    st.builds(
        BeginBackfill,
        epoch=epochs,
        id=st.sampled_from(["bfl_1", "bfl_2"]),
        fires=st.lists(st.tuples(instants, soon), max_size=2).map(tuple),
    ),
    st.builds(CancelBackfill, id=st.sampled_from(["bfl_1", "bfl_2"])),
    st.builds(TriggerJob, job_id=job_ids, execution_id=st.sampled_from(EXECUTIONS)),
    st.builds(CancelExecution, id=st.sampled_from(EXECUTIONS)),
    st.builds(
        StartExecutions,
        epoch=epochs,
        skips=st.lists(skips, max_size=2).map(tuple),
        fires=st.lists(fires, max_size=3).map(tuple),
        begins=st.lists(
            st.builds(Begin, st.sampled_from(EXECUTIONS), st.integers(1, 3)), max_size=2
        ).map(tuple),
    ),
    st.builds(RecordExecutions, results=st.lists(results, max_size=3).map(tuple)),
    st.builds(RecoverExecutions, epoch=epochs),
    st.builds(
        LoseAttempts,
        epoch=epochs,
        attempts=st.lists(
            st.builds(
                LostAttempt, execution_id=st.sampled_from(EXECUTIONS), attempt=st.integers(1, 3)
            ),
            max_size=3,
        ).map(tuple),
    ),
    st.builds(
        PublishTemplate,
        id=st.sampled_from(["default/backup/a", "default/backup/b", "nowhere"]),
        version=st.sampled_from(["1.0.0", "1.1.0", "2.0.0", "x"]),
        text=st.text(max_size=5),
    ),
    st.builds(
        WithdrawTemplate,
        id=st.sampled_from(["default/backup/a", "default/backup/b"]),
        version=st.sampled_from(["", "1.0.0"]),
    ),
    st.just(Barrier()),
    st.builds(_create_command, st.sampled_from("abc"), st.sampled_from(["x", "y"])),
    st.builds(
        RegisterWorker,
        worker=workers,
        session=sessions,
        labels=st.sampled_from([("host=x",), ("host=x", "host=y"), ("host=y",)]),
        version=st.just(""),
        places=st.just(1),
    ),
    st.builds(
        ClaimAttempts,
        worker=workers,
        session=sessions,
        turn=st.integers(0, 4),
        most=st.integers(0, 3),
        namespaces=st.sampled_from([(), ("default",)]),
        others=st.booleans(),
    ),
    st.builds(
        ReportAttempts,
        worker=st.sampled_from(["", "w1", "w2"]),
        results=st.lists(results, max_size=2).map(tuple),
        said=st.lists(
            st.builds(
                AttemptOutput, st.sampled_from(EXECUTIONS), st.integers(1, 3), st.text(max_size=5)
            ),
            max_size=2,
        ).map(tuple),
    ),
    st.builds(NoteWorkers, heard=st.tuples(workers)),
    st.builds(DismissWorker, worker=workers, session=sessions),
    st.builds(
        EndLeases,
        attempts=st.lists(
            st.builds(LostAttempt, st.sampled_from(EXECUTIONS), st.integers(1, 3)), max_size=2
        ).map(tuple),
        workers=st.tuples(workers),
    ),
    st.builds(
        PutOffAttempts,
        epoch=epochs,
        attempts=st.tuples(
            st.builds(
                PutOff,
                st.sampled_from(EXECUTIONS),
                st.integers(1, 3),
                instants,
                st.just("api:80"),
                st.just("api:80 to recover"),
                instants,
            )
        ),
    ),
    st.builds(GiveUpRuns, epoch=epochs, executions=st.tuples(st.sampled_from(EXECUTIONS))),
    st.builds(
        StartRedrive,
        redrive=st.builds(
            Redrive,
            id=st.just("rdr_1"),
            runs=st.just((("exe_8", "job_a"), ("exe_9", "job_b"))),
            namespaces=st.just(("default",)),
            total=st.just(2),
            every_us=st.sampled_from([1, SECOND]),
        ),
    ),
    st.builds(
        BeginRedrive,
        epoch=epochs,
        id=st.just("rdr_1"),
        runs=st.sampled_from([("exe_8",), ("exe_9", "exe_8", "exe_8")]),
    ),
    st.builds(
        batch,
        st.sampled_from(["", "a", "b"]),
        st.builds(run, st.integers(0, 9), st.sampled_from(list(Status))),
        known_upto=st.integers(0, 30),
    ),
)
entries = st.builds(
    Entry,
    at=instants,
    actor=st.sampled_from(["alice", "bob"]),
    request_id=st.sampled_from(["", "", "r1", "r2"]),
    command=commands,
)


def _replica() -> Replica:
    return Replica(watermark=lambda: 0, on_gap=lambda _held, _through: None)


@given(entries)
def test_an_entry_round_trips_through_its_encoding(entry: Entry) -> None:
    assert decode(encode(entry)) == entry


@given(st.lists(entries, max_size=30))
def test_no_sequence_of_entries_breaks_the_machine_or_its_invariants(log: list[Entry]) -> None:
    replica = _replica()
    for index, entry in enumerate(log, 1):
        result = replica.apply(index, encode(entry))
        assert isinstance(result, Accepted | Rejected)
        assert not (isinstance(result, Rejected) and result.code == "STORE_ERROR"), result
    state = replica.view._state
    assert {key for names in state.by_name.values() for key in names.values()} == set(state.jobs)
    assert set(state.next_us) <= {job.id for job in state.jobs.values() if job.enabled}
    opened = [key for keys in state.open_by_job.values() for key in keys]
    assert sorted(opened) == sorted(state.executions)
    assert {execution.job_id for execution in state.executions.values()} <= set(state.jobs)
    waiting = [
        run
        for namespaces in state.workers.waiting.values()
        for jobs in namespaces.values()
        for runs in jobs.values()
        for run in runs
    ]
    assert sorted(waiting) == sorted(
        execution.id for execution in state.executions.values() if execution.wants
    )


@given(st.lists(entries, max_size=30), st.data())
def test_a_snapshot_plus_the_log_tail_equals_a_full_replay(
    log: list[Entry], data: st.DataObject
) -> None:
    cut = data.draw(st.integers(0, len(log)))
    replayed, restored = _replica(), _replica()
    facts: list[Any] = []
    restored_facts: list[Any] = []
    replayed.subscribe(facts.append)
    restored.subscribe(restored_facts.append)
    for index, entry in enumerate(log[:cut], 1):
        replayed.apply(index, encode(entry))
    restored.restore(replayed.snapshot(), cut)
    for index, entry in enumerate(log[cut:], cut + 1):
        replayed.apply(index, encode(entry))
        restored.apply(index, encode(entry))
    assert replayed.state_bytes() == restored.state_bytes()
    assert facts == restored_facts


@given(st.binary(max_size=200))
def test_arbitrary_bytes_are_rejected_or_stop_the_node(raw: bytes) -> None:
    try:
        result = _replica().apply(1, raw)
    except ChronosError:
        return
    assert isinstance(result, Rejected)
