"""Property tests for canaries: each run uses exactly one of the two job versions."""

from __future__ import annotations

from itertools import pairwise

import msgspec
from hypothesis import given
from hypothesis import strategies as st

from engine.model.jobs.canary import Canary, CanaryRule
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.state.messages.canaries import EndCanary
from engine.state.messages.cluster import ClaimLeadership
from engine.state.messages.executions import (
    AttemptBegun,
    Fire,
    RecordExecutions,
    RecoverExecutions,
    StartExecutions,
    TriggerJob,
)
from engine.state.messages.jobs import DisableJob, EnableJob, UpdateJob
from engine.state.snapshot import decode_state, encode_state
from tests.kit.jobs import SECOND, Log, new_job, spec

JOB = "job_backup"
STEPS = ["fire", "fire", "fire", "fail", "takeover", "snapshot", "edit", "switch", "manual"]


@given(percent=st.integers(1, 99), runs=st.integers(1, 300), every=st.integers(1, 7))
def test_the_canary_share_holds_for_few_runs_and_for_every_nth_run(
    percent: int, runs: int, every: int
) -> None:
    canary = Canary(base=1, version=2, rule=CanaryRule(steps=(percent,)), begun_us=(0,))
    canary_runs = sum(canary.selects_run(run * every) for run in range(runs))
    assert abs(canary_runs - runs * percent / 100) < 6


@given(percent=st.integers(1, 99), steps=st.lists(st.sampled_from(STEPS), max_size=40))
def test_each_run_keeps_one_of_the_two_versions(percent: int, steps: list[str]) -> None:
    log = Log().with_jobs(new_job(concurrency="allow", retry_policy={"max_attempts": 9}))
    log.ok(ClaimLeadership(node="n1", nonce="first"))
    old = log.state.jobs[JOB].spec
    new = msgspec.structs.replace(old, timeout_us=9 * SECOND)
    try_it = UpdateJob(
        id=JOB, spec=new, enabled=True, next_us=None, canary=CanaryRule(steps=(percent,))
    )
    log.ok(try_it)
    for number, step in enumerate(steps):
        _apply_step(log, step, number)
        for execution in log.state.executions.values():
            job, sender = log.state.job_of(execution), log.state.dispatched_version(execution)
            assert job.spec == sender.spec == (old if execution.job_version == 1 else new)
    begun = [
        event.execution
        for committed in log.committed
        for event in committed.events
        if type(event) is AttemptBegun
    ]
    versions: dict[str, set[bool]] = {}
    for run in begun:
        versions.setdefault(run.id, set()).add(run.job_version == 1)
    assert all(len(used) == 1 for used in versions.values()), "a retry keeps its version"
    fires = [run for run in begun if run.attempt == 1 and run.trigger == "schedule"]
    canary = log.state.canaries[JOB]
    assert canary.runs == len(fires)
    assert [run.job_version > 1 for run in fires] == [
        canary.selects_run(n) for n in range(len(fires))
    ]
    assert all(run.scheduled_us < after.scheduled_us for run, after in pairwise(fires))
    log.ok(EndCanary(job_id=JOB, version=2, is_promoted=False, reason="enough"))
    assert log.state.jobs[JOB].spec == old
    assert JOB not in log.state.canaries


def _apply_step(log: Log, step: str, number: int) -> None:
    state = log.state
    log.now += 10 * SECOND
    if step == "fire" and (due := state.next_us.get(JOB)):
        log.ok(StartExecutions(epoch=state.epoch, fires=(Fire(JOB, 1, due, due + 10 * SECOND),)))
    elif step == "fail":
        results = tuple(
            AttemptResult(
                execution_id=run.id,
                attempt=run.attempt,
                outcome=AttemptOutcome.FAILED,
                started_us=log.now,
                finished_us=log.now,
                status_code=503,
            )
            for run in state.executions.values()
            if run.status == "running"
        )
        log.ok(RecordExecutions(results=results))
    elif step == "takeover":
        log.ok(ClaimLeadership(node="n2", nonce=f"later{number}"))
        log.ok(RecoverExecutions(epoch=log.state.epoch))
    elif step == "snapshot":
        log.state = decode_state(list(encode_state(state)))
    elif step == "edit":
        other = spec(timeout="5s")
        refusal = log.refused(UpdateJob(id=JOB, spec=other, enabled=True, next_us=None))
        assert refusal.field == "canary"
    elif step == "switch":
        if state.jobs[JOB].enabled:
            log.ok(DisableJob(id=JOB))
        else:
            log.ok(EnableJob(id=JOB, next_us=log.now + 10 * SECOND))
    elif step == "manual":
        log.ok(TriggerJob(job_id=JOB, execution_id=f"exe_{number}", version=number % 3))
