"""Finds runs that were lost, duplicated or stuck."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from itertools import pairwise
from typing import Any

from tests.torture.checker import (
    SECOND_US,
    decided_once,
    histories_differ,
    overlaps,
    pauses_that_do_not_hold,
)
from tests.torture.features.records import (
    BYSTANDER,
    CLEANUP,
    COMMAND_MUTEX,
    ENTRIES,
    TRIGGERS,
    Delivery,
    Records,
)
from tests.torture.records import Finding, Run

STUCK_S = 300
"""No run of the workload has a reason to stay open for longer."""
_FIRE_FINDINGS = {"missed": "lost", "doubly claimed": "duplicated", "two ids": "duplicated"}

Work = tuple[Any, ...]
"""Identifies work across retries and resumes: the first run, then a step and an entry per level."""


def check_runs(records: Records) -> list[Finding]:
    evidence = records.evidence
    return [
        *(
            Finding(_FIRE_FINDINGS.get(finding.kind, finding.kind), finding.text)
            for finding in decided_once(evidence).findings
        ),
        *histories_differ(evidence),
        *_tables_differ(records),
        *pauses_that_do_not_hold(evidence),
        *overlaps(evidence),
        *_lost_requests(records),
        *_events_without_one_run(records),
        *_undelivered_successes(records),
        *_withheld_bystander_runs(records),
        *_repeated_attempts(records),
        *_repeated_work(records),
        *_overlapping_commands(records),
        *_long_runs(records),
    ]


def _name(run: Run) -> str:
    return f"{run.job_name}: {run.id}"


def _tables_differ(records: Records) -> Iterator[Finding]:
    (first, tables), *others = records.tables.items()
    for node, other in others:
        for table in tables:
            if tables[table] != other[table]:
                yield Finding("histories differ", f"{table} of {first} and {node}")


def _lost_requests(records: Records) -> Iterator[Finding]:
    """Every run that was acknowledged, or that a target saw, is in the history."""
    known = {run.id for run in records.runs}
    for write in records.evidence.writes:
        if "execution" in write.proof and write.proof["execution"] not in known:
            yield Finding("lost", f"the run of {write} is not in the history")
    for run_id in records.deliveries_by_run.keys() - known:
        yield Finding("lost", f"{run_id} reached its target, but is not in the history")


def _events_without_one_run(records: Records) -> Iterator[Finding]:
    """Each trigger starts exactly one run for each acknowledged event."""
    known = {run.id for run in records.runs}
    started = defaultdict[tuple[str, str], set[str]](set)
    for row in records.rows("events"):
        started[row["trigger"], row["event_id"]] |= {row["execution_id"]} & known
    for delivery in records.deliveries:
        if delivery.event:
            started["invoice", delivery.event].add(delivery.run)
    for event in (
        write.proof["event"] for write in records.evidence.writes if write.kind == "event"
    ):
        for trigger in TRIGGERS:
            if len(runs := started[trigger, event]) != 1:
                text = f"{trigger}: event {event} started {sorted(runs)}"
                yield Finding("duplicated" if runs else "lost", text)


def _undelivered_successes(records: Records) -> Iterator[Finding]:
    for run in records.runs:
        if run.status != "success" or records.steps_of(run.job_name):
            continue
        results = {delivery.result for delivery in records.deliveries_by_run.get(run.id, ())}
        if "success" not in results and not records.is_heartbeat(run.job_name):
            yield Finding("lost", f"{_name(run)} succeeded, but its target saw {sorted(results)}")


def _withheld_bystander_runs(records: Records) -> Iterator[Finding]:
    """A job that never failed is neither skipped nor held back by the circuit breaker."""
    runs = {run.id: run for run in records.runs if run.job_name == BYSTANDER}
    for attempt in records.evidence.agreed.attempts:
        if attempt.execution_id in runs and attempt.outcome in ("failed", "timeout"):
            return
    for run in runs.values():
        if run.reason and run.index <= records.evidence.end_index:
            yield Finding("lost", f"{_name(run)} is {run.status}: {run.reason}")


def _repeated_attempts(records: Records) -> Iterator[Finding]:
    """An attempt is delivered once, and none follows an attempt that is recorded as a success."""
    counts = Counter((delivery.run, delivery.attempt) for delivery in records.deliveries)
    for (run_id, attempt), count in counts.items():
        if count > 1:
            yield Finding("duplicated", f"attempt {attempt} of {run_id} arrived {count} times")
    for attempt in records.evidence.agreed.attempts:
        deliveries = records.deliveries_by_run.get(attempt.execution_id, ())
        if attempt.outcome == "success" and any(d.attempt > attempt.attempt for d in deliveries):
            yield Finding("duplicated", f"{attempt.execution_id} was sent again after its success")


class _WorkIndex:
    """Maps each run to the work that it does."""

    def __init__(self, records: Records):
        self._parts = {row["execution_id"]: row for row in records.rows("workflow_steps")}
        self.resumes = {
            row["id"]: row["replay_of"]
            for row in records.rows("executions")
            if row["replay_of"] and row["id"] not in self._parts
        }

    def work_of(self, run_id: str) -> Work:
        if part := self._parts.get(run_id):
            return *self.work_of(part["run_id"]), part["step"], part["item"]
        return self.work_of(self.resumes[run_id]) if run_id in self.resumes else (run_id,)


def _repeated_work(records: Records) -> Iterator[Finding]:
    """Work that succeeded is repeated only after its compensation, and `at_most_once` work only
    after the target reported a failure. A workflow run succeeds only once all its work is done.
    """
    index = _WorkIndex(records)
    for run_id, count in Counter(index.resumes.values()).items():
        if count > 1:
            yield Finding("duplicated", f"{run_id} was resumed {count} times without force")
    done: dict[Work, str] = {}
    possibly_done: set[Work] = set()
    for run in records.runs:
        work, deliveries = index.work_of(run.id), records.deliveries_by_run.get(run.id, [])
        workflow, _, step = run.job_name.partition(".")
        if compensated := records.steps_of(workflow).get(step, {}).get("compensates"):
            if run.status in ("success", "unknown"):
                repeated = {
                    (*work[:-2], name) for name in records.steps_from(workflow, compensated)
                }
                done = {key: by for key, by in done.items() if key[: len(work) - 1] not in repeated}
            continue
        if deliveries and work in done and step != CLEANUP:
            yield Finding("duplicated", f"{_name(run)} repeats {work}, done by {done[work]}")
        for delivery in deliveries if records.is_at_most_once(run.job_name) else ():
            if work in possibly_done:
                text = (
                    f"{_name(run)} is at_most_once, but attempt {delivery.attempt} repeats {work}"
                )
                yield Finding("duplicated", text)
            if delivery.result != "failure":
                possibly_done.add(work)
        if run.status == "success":
            done[work] = run.id
            for part in _required_work(records, run):
                if (*work, *part) not in done:
                    yield Finding("lost", f"{_name(run)} succeeded without the step {part}")


def _required_work(records: Records, run: Run) -> Iterator[tuple[str, int | None]]:
    for name, step in records.steps_of(run.job_name).items():
        if not step.get("compensates"):
            items = ENTRIES if step.get("each") else (0,) if step.get("every_worker") else (None,)
            yield from ((name, item) for item in items)


def _overlapping_commands(records: Records) -> Iterator[Finding]:
    """No two commands of a run, of a job that forbids overlap, or of a mutex are alive at once."""
    job_names = {run.id: run.job_name for run in records.runs}
    groups = defaultdict[str, list[Delivery]](list)
    for delivery in sorted(records.deliveries, key=lambda delivery: delivery.start):
        if delivery.is_command:
            job = records.jobs.get(job_names.get(delivery.run, ""))
            if job is None or job.get("concurrency") == "allow":
                groups[delivery.run].append(delivery)
            else:
                is_locked = COMMAND_MUTEX in job.get("semaphores", ())
                groups[COMMAND_MUTEX if is_locked else job["name"]].append(delivery)
    for group, deliveries in groups.items():
        for earlier, later in pairwise(deliveries):
            if later.start < earlier.end:
                yield Finding("duplicated", f"{group}: {later} overlaps {earlier}")


def _long_runs(records: Records) -> Iterator[Finding]:
    for run in records.runs:
        # A resumed run and its steps can have the scheduled time of the original run.
        since_us = run.started_us if run.trigger in ("replay", "workflow") else run.scheduled_us
        open_s = (run.completed_us - (since_us or run.completed_us)) / SECOND_US
        if open_s > STUCK_S and run.until_us is None:
            yield Finding("stuck", f"{_name(run)} was open for {open_s:.0f} s: {run.reason}")
