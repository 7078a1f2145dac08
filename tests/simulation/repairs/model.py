"""An independent model of which work each run does, and of whether it may do that work now.

It knows what the operator asked for, when runs were created and ended, and what the target
received. It reads no run context, and uses none of the product's admission or outcome logic.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from typing import Any, NamedTuple
from urllib.parse import parse_qsl, urlsplit

from engine.core.clock import rfc3339
from engine.core.ids import Instant
from engine.model.jobs.job import Job
from engine.model.pause import Pause
from engine.model.runs.execution import Execution
from engine.model.workflows.workflow import graph_of
from engine.state.messages import Committed, Event
from engine.state.messages.executions import (
    AttemptBegun,
    ExecutionAdded,
    ExecutionEnded,
    FiresSkipped,
)
from engine.state.messages.pauses import JobsPaused, JobsResumed
from tests.simulation.referee import ensure
from tests.simulation.repairs.scenario import DEFAULT_SHOP

Work = tuple[Any, ...]
"""A job with a fire time, or with the ID of a requested run, followed by (step, entry) pairs."""
BY_HAND = ("start", "rerun", "resume")
REPAIRS = ("redrive", "resume", "backfill", "repair", "step again")
"""The kinds of run that must leave finished work alone."""


class Intent(NamedTuple):
    """What the operator asked for, with the value that it gave for the input."""

    kind: str
    shop: str = ""


@dataclass(eq=False, repr=False)
class Run:
    """A run, or a skipped fire time. `created` and `ended` are indexes of log entries.

    Attributes:
        original: the run that this one repeats.
        parent: the workflow run of which it is a step.
        shop: the input that it must send; empty while any default will do.
        steps: the latest run of each step, including those of the runs that it resumes.
        is_received: the target accepted one of its requests.
    """

    id: str
    job: str
    kind: str
    work: Work
    fire_us: Instant
    created: int
    created_us: Instant
    original: Run | None = None
    parent: Run | None = None
    shop: str = ""
    steps: dict[Work, Run] = field(default_factory=dict)
    has_started: bool = False
    is_received: bool = False
    ended: int = 0
    status: str = "open"

    def __repr__(self) -> str:
        return f"{self.id} ({self.kind}, entries {self.created} to {self.ended})"

    @property
    def root(self) -> Run:
        return self.parent.root if self.parent else self

    @property
    def has_failed(self) -> bool:
        return self.status in ("failed", "unknown")


class Model:
    """Raises `Broken` for wrong work, unwanted repeats, false successes and starts in a pause.

    Attributes:
        intents: the operator's requests, by the ID of the run or backfill that each would create.
    """

    def __init__(self) -> None:
        self.intents: dict[str, Intent] = {}
        self.runs: dict[str, Run] = {}
        self.by_work = defaultdict[Work, list[Run]](list)
        self._pauses: dict[str, Pause] = {}

    def on_event(self, event: Event, entry: Committed) -> None:
        match event:
            case JobsPaused(pause=pause) | JobsResumed(pause=pause):
                self._pauses[pause.id] = pause
            case FiresSkipped(id=identity, job=job, first_us=fire_us):
                work = (job.id, fire_us)
                run = self._add(
                    Run(identity, job.id, "schedule", work, fire_us, entry.index, entry.at)
                )
                run.ended, run.status = entry.index, "skipped"
            case ExecutionAdded(execution=execution):
                self._add(self._new_run(execution, entry))
            case AttemptBegun(execution=execution):
                run = self.runs.get(execution.id) or self._add(self._new_run(execution, entry))
                if not run.has_started:
                    self._check_pauses(run, entry.at)
                run.has_started = True
            case ExecutionEnded(execution=execution):
                run = self.runs[execution.id]
                run.ended, run.status = entry.index, event.status.value
                if run.status == "success" and run.kind != "mark":
                    self._check_success(run, event.job)

    def on_request(self, identity: str, fire_us: Instant, url: str, *, is_accepted: bool) -> None:
        """Check a request that reached the target. `fire_us` is its scheduled time header."""
        run, query = self.runs[identity], dict(parse_qsl(urlsplit(url).query))
        run.is_received |= is_accepted
        expected = rfc3339(run.fire_us)
        for time in (rfc3339(fire_us), query.get("time", expected)):
            ensure(time == expected, f"same work: {run} sends the time {time}, not {expected}")
        sender: Run | None = run
        while sender:
            if query:
                self._check_input(sender, query["shop"])
            if sender.kind in REPAIRS:
                finished = self._finished_by(sender)
                ensure(not finished, f"repeat: {sender} repeats what {finished} has finished")
            sender = sender.parent

    def is_done(self, work: Work) -> bool:
        return any(run.status == "success" for run in self.by_work.get(work, ()))

    def was_stopped(self, work: Work) -> bool:
        """Return whether a run of some work failed with a cancelled step, which may be final."""
        steps = (run for run in self.runs.values() if run.parent and run.status == "cancelled")
        return any(step.root.work == work and step.root.has_failed for step in steps)

    def pauses_at(self, job: str, at: Instant) -> list[Pause]:
        return [
            pause
            for pause in self._pauses.values()
            if str(pause.scope) in ("all", f"job:{job}") and pause.from_us <= at < pause.until_us
        ]

    def _add(self, run: Run) -> Run:
        ensure(run.id not in self.runs, f"repeat: {run} is created twice")
        self.runs[run.id] = run
        self.by_work[run.work].append(run)
        return run

    def _new_run(self, execution: Execution, entry: Committed) -> Run:
        identity, job, fire_us = execution.id, execution.job_id, execution.scheduled_us
        usual = Intent("redrive" if execution.replay_of else execution.trigger.value)
        kind, shop = self.intents.get(execution.backfill or execution.repair or identity, usual)
        work = (job, identity if kind in ("start", "event") else fire_us)
        run = Run(identity, job, kind, work, fire_us, entry.index, entry.at, shop=shop)
        if part := execution.part:
            run.parent = parent = self.runs[part.run]
            run.work, run.fire_us = (*parent.work, part.node, part.item), parent.fire_us
            run.shop, run.original = parent.shop, parent.steps.get(run.work)
            run.kind = "step again" if run.original else "step"
            parent.steps[run.work] = run
        elif execution.replay_of:
            run.original = original = self.runs[execution.replay_of]
            run.work, run.fire_us, run.shop = original.work, original.fire_us, original.shop
            if kind == "repair" and original.kind == "schedule":  # a skip may have many fire times
                run.work, run.fire_us = work, fire_us
        if run.original and run.kind in REPAIRS:
            run.steps = dict(run.original.steps)
        return run

    def _check_input(self, run: Run, shop: str) -> None:
        is_right = shop == run.shop if run.shop else shop.startswith(DEFAULT_SHOP)
        ensure(is_right, f"same work: {run} sends the input {shop}, not {run.shop or 'a default'}")
        if not run.ended:
            run.shop = shop

    def _finished_by(self, repair: Run) -> list[Run]:
        """Return the successes that make a repair needless.

        A success does not count if the failure came later, or if the operator had the work done
        again while the repair was already under way.
        """
        runs = self.by_work[repair.work]
        if repair.kind == "redrive":  # marking a workflow as done covers its steps
            outer = self.by_work[repair.work[:2]]
            runs = runs + [
                run for run in outer if run.kind == "mark" and run.ended < repair.created
            ]
        if repair.kind in ("resume", "step again"):
            since = repair.original.ended
        else:  # a failed rerun leaves an earlier success in place
            failures = (run for run in runs if run.has_failed and (run.parent or not run.original))
            since = max((run.ended for run in failures), default=0)
        return [
            run
            for run in runs
            if run.status == "success" and run is not repair
            if run is repair.original or run.ended > since
            if run is repair.original
            or run.ended < repair.root.created
            or (run.kind in (*REPAIRS, "mark") and not _were_both_requested(run, repair))
        ]

    def _check_pauses(self, run: Run, at: Instant) -> None:
        for pause in self.pauses_at(run.job, at):
            is_exempt = run.root.kind in BY_HAND and run.root.created_us >= pause.from_us
            ensure(is_exempt, f"pause: {run} starts during {pause}")

    def _check_success(self, run: Run, job: Job) -> None:
        if not job.spec.is_workflow:
            ensure(run.is_received, f"success: the target accepted no request of {run}")
            return
        for name, node in graph_of(job).nodes.items():
            for entry in (0, 1) if node.each else (-1,):
                is_done = self.is_done((*run.work, name, entry))
                ensure(is_done, f"success: {run} succeeds without {name}[{entry}]")


def _were_both_requested(run: Run, other: Run) -> bool:
    """Return whether two runs overlap because the later one is part of a fresh start."""
    later = max(run.root, other.root, key=lambda root: root.created)
    return later.kind not in ("redrive", "resume", "mark") and bool(run.parent or other.parent)
