"""Tests for job dependencies, which match runs by fire time."""

from __future__ import annotations

import random
from collections.abc import Sequence
from typing import Any

import pytest

from engine.model.runs.context import first_context
from engine.model.runs.execution import AttemptOutcome, Status, Trigger
from engine.state.dependencies import runs_to_recheck, work_at
from engine.state.entry import Entry
from engine.state.machine import apply
from engine.state.messages import Committed
from engine.state.messages.executions import (
    AttemptBegun,
    Begin,
    ExecutionEnded,
    Fire,
    FiresSkipped,
    Skip,
    StartExecutions,
    TriggerJob,
)
from engine.state.messages.jobs import CreateJobs, DeleteJob, DisableJob, EnableJob, UpdateJob
from engine.state.messages.resources import ApplyResources
from engine.state.snapshot import decode_state, encode_state
from tests.kit.engine.dependencies import HOUR, T, end, fire
from tests.kit.engine.executions import lead, namespace, semaphore
from tests.kit.jobs import SECOND, Log, new_job, spec


def started(depends: Any, *other_jobs: str, **fields: Any) -> Log:
    """Return a log in which `report` depends on other jobs. All fire hourly from 02:00."""
    log = Log()
    log.now = T - HOUR
    log.ok(ApplyResources(save=(semaphore("db"),)))
    jobs = [new_job(name, T, concurrency="allow") for name in other_jobs]
    log.with_jobs(new_job("report", T, dependencies=depends, **fields), *jobs)
    lead(log)
    log.now = T
    return log


def skip(log: Log, job: str, reason: str = "policy freeze") -> None:
    skipped = Skip(f"job_{job}", 1, T, T, 1, T + HOUR, reason)
    log.ok(StartExecutions(epoch=log.state.epoch, skips=(skipped,)))


def recheck_waiting(log: Log) -> Committed:
    """Recheck waiting runs, as the leader does after a dependency is decided."""
    begins = tuple(Begin(run.id, run.attempt) for run in runs_to_recheck(log.state, 100))
    log.ok(StartExecutions(epoch=log.state.epoch, begins=begins))
    assert not log.state.awaited.ready
    return log.committed[-1]


def run_of(log: Log, job: str = "report") -> Any:
    (key,) = log.state.open_by_job[f"job_{job}"]
    return log.state.executions[key]


def final_status(committed: Committed) -> tuple[Status, str]:
    (event,) = committed.events
    assert isinstance(event, ExecutionEnded)
    return event.status, event.reason


@pytest.mark.parametrize("order", [("report", "extract"), ("extract", "report")])
def test_run_waits_for_the_same_fire_time_in_either_claim_order(
    order: Sequence[str],
) -> None:
    log = started("extract", "extract")
    (extract,) = fire(log, *order)
    waits = run_of(log)
    assert (waits.status, waits.starts_at_due_time, waits.started_us) == (Status.PENDING, False, 0)
    assert waits.waits_for == "default/extract of 1970-01-01T02:00:00Z"
    assert not log.state.awaited.ready
    log.now += HOUR // 2
    end(log, extract)
    assert isinstance(recheck_waiting(log).events[0], AttemptBegun)
    begun = run_of(log)
    assert (begun.status, begun.started_us - begun.planned_us) == (Status.RUNNING, 0)


def test_run_starts_when_claimed_if_its_dependencies_are_done() -> None:
    log = started("extract", "extract")
    (extract,) = fire(log, "extract")
    end(log, extract)
    assert len(fire(log, "report")) == 1


def test_run_waits_for_the_latest_earlier_fire_time() -> None:
    log = started("extract", "extract")
    (extract,) = fire(log, "extract")
    log.now = T + HOUR // 2
    log.state.next_us["job_report"] = log.now
    fire(log, "report", at=log.now)
    assert run_of(log).waits_for == "default/extract of 1970-01-01T02:00:00Z"
    fire(log, "extract", at=T + HOUR)
    end(log, extract)
    recheck_waiting(log)
    assert run_of(log).status is Status.RUNNING


@pytest.mark.parametrize(
    ("condition", "first", "second", "begins"),
    [
        ("all_success", "success", "success", (False, True)),
        ("all_complete", "cancelled", "success", (False, True)),
        ("all_complete", "skipped", "success", (False, True)),
        ("any_success", "success", "open", (True, True)),
        ("any_success", "cancelled", "success", (False, True)),
        ("any_complete", "cancelled", "open", (True, True)),
        ("any_complete", "skipped", "success", (False, True)),
    ],
)
def test_condition_is_met_as_early_as_possible(
    condition: str, first: str, second: str, begins: tuple[bool, bool]
) -> None:
    log = started({"depends_on": ["a", "b"], "condition": condition}, "a", "b")
    fire(log, "report")
    was_running = []
    for job, becomes in (("a", first), ("b", second)):
        if becomes == "skipped":
            skip(log, job)
        else:
            (run,) = fire(log, job)
            if becomes != "open":
                is_well = becomes == "success"
                end(log, run, AttemptOutcome.SUCCESS if is_well else AttemptOutcome.CANCELLED)
        recheck_waiting(log)
        was_running.append(run_of(log).status is Status.RUNNING)
    assert tuple(was_running) == begins


@pytest.mark.parametrize(
    ("condition", "reason"),
    [
        ("all_success", "default/a of 1970-01-01T02:00:00Z was cancelled"),
        (
            "any_success",
            "default/a of 1970-01-01T02:00:00Z was cancelled and "
            "default/b of 1970-01-01T02:00:00Z was not run (policy freeze)",
        ),
    ],
)
def test_unsatisfiable_condition_skips_the_run_with_a_reason(condition: str, reason: str) -> None:
    log = started({"depends_on": ["a", "b"], "condition": condition}, "a", "b")
    fire(log, "report")
    if condition == "any_success":
        skip(log, "b")
        recheck_waiting(log)
    (run,) = fire(log, "a")
    end(log, run, AttemptOutcome.CANCELLED)
    assert final_status(recheck_waiting(log)) == (Status.SKIPPED, f"dependencies: {reason}")
    late = log.state.last_runs["job_report"]
    assert (late.status, late.failures) == (Status.SKIPPED, 0)


def test_fire_time_is_skipped_immediately_if_its_dependency_was_skipped() -> None:
    log = started("extract", "extract")
    skip(log, "extract")
    fire(log, "report")
    (event,) = log.committed[-1].events
    assert isinstance(event, FiresSkipped)
    assert event.reason == (
        "dependencies: default/extract of 1970-01-01T02:00:00Z was not run (policy freeze)"
    )


def test_waiting_run_is_skipped_at_its_timeout() -> None:
    log = started({"dependsOn": ["extract"], "timeout": "2h"}, "extract")
    fire(log, "extract", "report")
    waits = run_of(log)
    begin = StartExecutions(epoch=log.state.epoch, begins=(Begin(waits.id, 1),))
    log.now = T + 2 * HOUR - 1
    log.ok(begin)
    assert not log.committed[-1].events
    log.now += 1
    log.ok(begin)
    assert final_status(log.committed[-1]) == (
        Status.SKIPPED,
        "dependencies: not over within 2h: default/extract of 1970-01-01T02:00:00Z",
    )
    assert not log.state.awaited.waiting


def test_disabled_dependency_counts_only_runs_from_before_it_was_disabled() -> None:
    log = started("extract", "extract")
    (extract,) = fire(log, "extract")
    log.ok(DisableJob(id="job_extract"))
    fire(log, "report")
    end(log, extract)
    recheck_waiting(log)
    end(log, run_of(log).id)
    log.now = T + HOUR
    fire(log, "report", at=log.now)
    (event,) = log.committed[-1].events
    assert isinstance(event, FiresSkipped)
    assert "1970-01-01T03:00:00Z was not run (the job is disabled)" in event.reason


def test_dependency_disabled_between_fire_times_misses_none() -> None:
    log = started("extract", "extract")
    (extract,) = fire(log, "extract")
    end(log, extract)
    log.ok(DisableJob(id="job_extract"))
    log.ok(EnableJob(id="job_extract", next_us=T + 3 * HOUR))
    log.now = T + HOUR
    log.state.next_us["job_report"] = log.now
    assert len(fire(log, "report", at=log.now)) == 1


def test_dependency_that_never_fired_counts_as_not_run() -> None:
    log = started("extract", "extract")
    log.state.next_us["job_extract"] = T + HOUR
    fire(log, "report")
    (event,) = log.committed[-1].events
    assert isinstance(event, FiresSkipped)
    assert "default/extract was not run (it had no fire time)" in event.reason


def test_manual_run_ignores_dependencies() -> None:
    log = started("extract", "extract")
    fire(log, "extract")
    log.ok(TriggerJob(job_id="job_report", execution_id="exe_hand"))
    log.ok(StartExecutions(epoch=log.state.epoch, begins=(Begin("exe_hand", 1),)))
    assert log.state.executions["exe_hand"].status is Status.RUNNING


def test_replayed_run_counts_for_its_dependents() -> None:
    log = started({"depends_on": ["a", "b"], "condition": "any_success"}, "a", "b")
    (
        first,
        second,
    ) = fire(log, "a", "b", "report")
    end(log, first, AttemptOutcome.CANCELLED)
    recheck_waiting(log)
    replay = TriggerJob(
        job_id="job_a",
        execution_id="exe_again",
        trigger=Trigger.REPLAY,
        replay_of=first,
        repeats=first_context(Trigger.SCHEDULE, "job_a", first, T),
    )
    log.ok(replay)
    end(log, second, AttemptOutcome.CANCELLED)
    recheck_waiting(log)
    assert run_of(log).waits_for.startswith("default/a of 1970")
    log.ok(StartExecutions(epoch=log.state.epoch, begins=(Begin("exe_again", 1),)))
    end(log, "exe_again")
    recheck_waiting(log)
    assert run_of(log).status is Status.RUNNING


def run_by_hand(log: Log, run: str = "exe_hand") -> None:
    log.now += SECOND
    log.ok(TriggerJob(job_id="job_extract", execution_id=run))
    log.ok(StartExecutions(epoch=log.state.epoch, begins=(Begin(run, 1),)))


@pytest.mark.parametrize("was_skipped", [False, True])
def test_a_manual_run_makes_up_for_the_latest_fire_time(was_skipped: bool) -> None:
    log = started("extract", "extract")
    if was_skipped:
        skip(log, "extract")
    else:
        end(log, fire(log, "extract")[0], AttemptOutcome.CANCELLED)
    run_by_hand(log)
    fire(log, "report")
    assert run_of(log).waits_for.startswith("default/extract of 1970")
    end(log, "exe_hand")
    recheck_waiting(log)
    assert run_of(log).status is Status.RUNNING


def test_a_manual_run_neither_undoes_a_success_nor_replaces_an_open_run() -> None:
    log = started("extract", "extract")
    (scheduled,) = fire(log, "extract")
    run_by_hand(log, "exe_during")
    end(log, scheduled)
    run_by_hand(log, "exe_after")
    for run in ("exe_during", "exe_after"):
        end(log, run, AttemptOutcome.CANCELLED)
    assert len(fire(log, "report")) == 1


def test_a_manual_run_in_an_old_log_does_not_count() -> None:
    log = started("extract", "extract")
    end(log, fire(log, "extract")[0], AttemptOutcome.CANCELLED)
    log.index += 1
    command = TriggerJob(job_id="job_extract", execution_id="exe_hand")
    apply(log.state, log.index, Entry(at=T, actor="ann", request_id="", command=command, level=3))
    assert work_at(log.state, "job_extract", T).status is Status.CANCELLED


def test_run_acquires_slots_only_after_its_dependencies_finish() -> None:
    log = started("extract", "extract", semaphores=["db"])
    log.ok(ApplyResources(save=(namespace(max_executions_per_minute=100),)))
    log.ok(TriggerJob(job_id="job_extract", execution_id="exe_x"))
    (extract,) = fire(log, "extract", "report")
    assert not log.state.shares.holders
    end(log, extract)
    recheck_waiting(log)
    assert run_of(log).permits == ("semaphore/default/db",)
    assert log.state.shares.minutes["default"] == (T, 3)


def test_editing_dependencies_rechecks_waiting_runs() -> None:
    log = started("extract", "extract", "other")
    fire(log, "extract", "other", "report")
    for names, waits in (("other", "default/other of 1970-01-01T02:00:00Z"), ([], "")):
        changed = spec("report", dependencies=names)
        log.ok(UpdateJob(id="job_report", spec=changed, enabled=True, next_us=T + HOUR))
        recheck_waiting(log)
        assert run_of(log).waits_for == waits
    assert run_of(log).status is Status.RUNNING
    assert not log.state.awaited.fates


# ---- jobs ----------------------------------------------------------------------------------------


def test_job_with_dependents_cannot_be_deleted_or_renamed() -> None:
    log = started("extract", "extract")
    assert "default/report waits for extract" in log.refused(DeleteJob(id="job_extract")).message
    renamed = UpdateJob(id="job_extract", spec=spec("load"), enabled=True, next_us=T)
    assert log.refused(renamed).code == "CONFLICT"
    log.ok(DeleteJob(id="job_report"))
    log.ok(DeleteJob(id="job_extract"))


def test_job_cannot_depend_on_its_own_previous_name() -> None:
    log = started("extract", "extract")
    edit = UpdateJob(
        id="job_report", spec=spec("weekly", dependencies="report"), enabled=True, next_us=T
    )
    assert "for ever" in log.refused(edit).message


def test_edit_can_extend_the_dependency_timeout() -> None:
    log = started({"depends_on": "extract", "timeout": "1h"}, "extract")
    fire(log, "extract", "report")
    longer = spec("report", dependencies={"depends_on": "extract", "timeout": "3h"})
    log.ok(UpdateJob(id="job_report", spec=longer, enabled=True, next_us=T + HOUR))
    assert (run_of(log).due_us, log.state.awaited.ready) == (T + 3 * HOUR, {})


def test_missing_and_circular_dependencies_are_rejected() -> None:
    log = started("b", "b", "c")
    nowhere = new_job("d", dependencies="ops/else")
    assert "no job ops/else" in log.refused(CreateJobs(jobs=(nowhere,))).message
    for name, dependency in (("b", "c"), ("c", "report")):
        edit = UpdateJob(
            id=f"job_{name}", spec=spec(name, dependencies=dependency), enabled=True, next_us=T
        )
        response = log.do(edit).result
    assert "default/c -> default/report -> default/b -> default/c" in str(response)
    pair = (new_job("x", dependencies="y"), new_job("y", dependencies="x"))
    assert "for ever" in log.refused(CreateJobs(jobs=pair)).message


# ---- randomized tests ----

CONDITIONS = ("all_success", "all_complete", "any_success", "any_complete")


class World:
    """Random jobs with different periods, and the outcome of each of their fire times."""

    def __init__(self, rng: random.Random):
        self.rng, self.log = rng, Log()
        self.log.now = 100 * SECOND
        names = "abcdef"
        self.periods = {name: rng.randint(1, 7) * SECOND for name in names}
        self.waits: dict[str, dict[str, Any]] = {}
        for index, name in enumerate(names):
            dependencies = rng.sample(names[:index], min(index, rng.randint(0, 3)))
            if dependencies:
                self.waits[name] = {"depends_on": dependencies, "condition": rng.choice(CONDITIONS)}
        jobs = [
            new_job(name, 101 * SECOND, concurrency="allow", dependencies=self.waits.get(name))
            for name in names
        ]
        rng.shuffle(jobs)
        self.log.with_jobs(*jobs)
        self.epoch = lead(self.log)
        self.became: dict[str, dict[int, Status]] = {name: {} for name in names}
        self.began: set[str] = set()
        self.missed: set[tuple[str, int]] = set()

    def note(self) -> None:
        for event in self.log.committed[-1].events:
            if isinstance(event, AttemptBegun):
                self.began.add(event.execution.id)
            elif isinstance(event, ExecutionEnded):
                run = event.execution
                self.became[event.job.name][run.scheduled_us] = event.status
                assert (run.id in self.began) is (event.status is not Status.SKIPPED)
            elif isinstance(event, FiresSkipped):
                period = self.periods[event.job.name]
                for fire_us in range(event.first_us, event.last_us + 1, period):
                    self.became[event.job.name][fire_us] = Status.SKIPPED
                    if event.reason == "missed":
                        self.missed.add((event.job.name, fire_us))

    def decide(self) -> None:
        """Claim or skip a random subset of the due fire times, in random order."""
        skips, fires, state = [], [], self.log.state
        due = [key for key, fire_us in state.next_us.items() if fire_us <= self.log.now]
        for key in self.rng.sample(due, self.rng.randint(0, len(due))):
            fire_us, period = state.next_us[key], self.periods[key.removeprefix("job_")]
            if self.rng.random() < 0.2:
                count = self.rng.randint(1, (self.log.now - fire_us) // period + 1)
                end = fire_us + (count - 1) * period
                skips.append(Skip(key, 1, fire_us, end, count, end + period, "missed"))
            else:
                fires.append(Fire(key, 1, fire_us, fire_us + period))
        begins = tuple(Begin(run.id, run.attempt) for run in runs_to_recheck(state, 100))
        self.log.ok(
            StartExecutions(epoch=self.epoch, skips=tuple(skips), fires=tuple(fires), begins=begins)
        )
        self.note()

    def end_some(self, share: float) -> None:
        for run in list(self.log.state.executions.values()):
            if run.status is Status.RUNNING and self.rng.random() < share:
                is_well = self.rng.random() < 0.7
                end(self.log, run.id, AttemptOutcome.SUCCESS if is_well else AttemptOutcome.LOST)
                self.note()

    def should_run(self, name: str, fire_us: int) -> bool:
        """Return whether a claimed fire time should have run, given the complete history."""
        dependencies = self.waits[name]
        statuses = []
        for dependency in dependencies["depends_on"]:
            before = [fire for fire in self.became[dependency] if fire <= fire_us]
            statuses.append(self.became[dependency][max(before)] if before else Status.SKIPPED)
        condition = dependencies["condition"]
        if condition == "all_complete":
            return True
        if condition == "any_complete":
            return any(status is not Status.SKIPPED for status in statuses)
        return (all if condition == "all_success" else any)(
            status is Status.SUCCESS for status in statuses
        )


@pytest.mark.parametrize("seed", range(15))
def test_every_decision_agrees_with_the_complete_history(seed: int) -> None:
    world = World(random.Random(seed))
    log = world.log
    for turn in range(120):
        log.now += SECOND if turn < 80 else 0
        world.decide()
        world.end_some(0.3 if turn < 80 else 1)
        if turn % 20 == 0:
            log.state = decode_state(encode_state(log.state))
        assert all(len(fates) < 100 for fates in log.state.awaited.fates.values())
    while log.state.executions or any(fire_us <= log.now for fire_us in log.state.next_us.values()):
        world.decide()
        world.end_some(1)
    assert not log.state.awaited.waiting
    for name in world.waits:
        for fire_us, status in world.became[name].items():
            if (name, fire_us) not in world.missed:
                assert (status is not Status.SKIPPED) is world.should_run(name, fire_us), (
                    name,
                    fire_us,
                )
