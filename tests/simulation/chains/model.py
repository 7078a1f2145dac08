"""An independent model of the work of a chain, as its target sees it.

It knows the jobs' documents, when runs were created and ended, and what the target received. It
reads no run context, reason or outcome, and uses none of the product's dependency logic.
"""

from __future__ import annotations

import math
from collections import defaultdict
from dataclasses import dataclass, field
from itertools import combinations
from urllib.parse import parse_qsl, urlsplit

from engine.core.clock import SECOND_US, rfc3339
from engine.core.ids import Instant
from engine.model.runs.execution import Execution
from engine.state.messages import Committed, Event
from engine.state.messages.calendars import CalendarSaved
from engine.state.messages.executions import (
    AttemptBegun,
    ExecutionAdded,
    ExecutionEnded,
    FiresSkipped,
)
from engine.state.messages.jobs import JobCreated
from tests.simulation.chains.scenario import Link
from tests.simulation.node import START
from tests.simulation.referee import ensure
from tests.simulation.repairs.model import Intent, Run
from tests.simulation.repairs.scenario import DEFAULT_SHOP


@dataclass(eq=False, repr=False)
class Work:
    """A fire time or a manual start. `done` and `sent` are indexes of log entries.

    Attributes:
        is_backdated: an edit may have moved it to a time that had passed.
        may_be_waived: a cancellation or `forbid` may have decided against it.
        done: when the target first accepted it, or it was marked as done.
        sent: when a run that must wait for dependencies first sent it.
    """

    job: str
    fire_us: Instant
    original_us: Instant
    shop: str = DEFAULT_SHOP
    is_backdated: bool = False
    may_be_waived: bool = False
    done: float = math.inf
    sent: float = math.inf
    runs: list[Run] = field(default_factory=list)

    def __repr__(self) -> str:
        original, fire = ((at - START) / SECOND_US for at in (self.original_us, self.fire_us))
        return f"{self.job} of second {original:g} (due at {fire:g})"


class ChainModel:
    """Raises `Broken` for wrong work, repeats, lost fire times and unmet dependencies.

    Attributes:
        intents: the operator's requests, by the ID of the run or repair that each would create.
        fires: the decided fire times, by job name and original time.
    """

    def __init__(self, links: dict[str, Link]):
        self.links = links
        self.intents: dict[str, Intent] = {}
        self.runs: dict[str, Run] = {}
        self.fires: dict[tuple[str, Instant], Work] = {}
        self._starts = defaultdict[str, list[Work]](list)
        self._work_of: dict[str, Work] = {}
        self._names: dict[str, str] = {}
        self._index = self._edited_us = 0

    def on_event(self, event: Event, entry: Committed) -> None:
        self._index = entry.index
        match event:
            case JobCreated(job=job):
                self._names[job.id] = job.name
            case CalendarSaved():
                self._edited_us = entry.at
            case FiresSkipped():
                self._add_skip(event, entry)
            case ExecutionAdded(execution=execution):
                self._add_run(execution, entry)
            case AttemptBegun(execution=execution) if execution.id not in self.runs:
                self._add_run(execution, entry)
            case ExecutionEnded(execution=execution):
                run, work = self.runs[execution.id], self._work_of[execution.id]
                run.ended, run.status = entry.index, event.status.value
                work.may_be_waived |= run.kind == "schedule" and run.status == "cancelled"
                if run.kind == "mark":
                    work.done = min(work.done, entry.index)

    def on_request(self, identity: str, fire_us: Instant, url: str, *, is_accepted: bool) -> None:
        """Check a request that reached the target. `fire_us` is its scheduled time header."""
        run, work = self.runs[identity], self._work_of[identity]
        sent = fire_us, dict(parse_qsl(urlsplit(url).query))
        expected = work.fire_us, {"time": rfc3339(work.original_us), "shop": work.shop}
        ensure(sent == expected, f"same work: {run} sends {sent}, not {expected}")
        if run.kind in ("schedule", "repair"):
            work.sent = min(work.sent, self._index)
        if run.kind == "repair":
            for other in work.runs[: work.runs.index(run)]:
                has_failed = 0 < other.ended <= run.created and other.status != "success"
                is_needed = has_failed or self._was_outdated(work, other)
                ensure(is_needed, f"repeat: {run} repeats {other} for {work}")
        if is_accepted:
            work.done = min(work.done, self._index)

    def _was_outdated(self, work: Work, run: Run) -> bool:
        """Return whether work that a run may have needed was repeated after its creation."""
        options = self.links[work.job].document.get("dependencies") or {}
        jobs = [*options.get("depends_on", ()), *[work.job] * ("wait_for_previous" in options)]
        return any(
            repeat.kind not in ("schedule", "mark") and repeat.ended >= run.created
            for other in self.fires.values()
            if other.job in jobs and other is not work and other.fire_us <= work.fire_us
            for repeat in other.runs
        )

    def check_fire_times(self) -> None:
        """Check that every fire time was decided, and was sent only after what it needs."""
        for name, link in self.links.items():
            for at in link.originals:
                ensure((name, at) in self.fires, f"once: {name} never decides {rfc3339(at)}")
        for work in self.fires.values():
            options = self.links[work.job].document.get("dependencies")
            if not options or work.sent == math.inf:
                continue
            for name in options["depends_on"]:
                is_met = self._has_upstream(work, name, needs_all="every_fire_time" in options)
                ensure(
                    is_met, f"order: {work} runs at entry {work.sent} without the work of {name}"
                )
            if "wait_for_previous" in options:
                ensure(self._has_previous(work), f"order: {work} runs without its previous work")

    def undone(self) -> list[Work]:
        return [work for work in self.fires.values() if work.done == math.inf]

    def _timeline(self, job: str, through_us: Instant) -> list[Work]:
        works = (self.fires[job, at] for at in self.links[job].originals)
        return [work for work in works if work.fire_us <= through_us]

    def _has_upstream(self, work: Work, upstream: str, *, needs_all: bool) -> bool:
        """A backdated fire time may or may not have existed when the run was released."""
        timeline = self._timeline(upstream, work.fire_us)
        backdated = [other for other in timeline if other.is_backdated]
        since_us = max(
            (own.fire_us for own in self._timeline(work.job, work.fire_us - 1)), default=0
        )
        for count in range(len(backdated) + 1):
            for unknown in combinations(backdated, count):
                *earlier, latest = (other for other in timeline if other not in unknown)
                needed = [other for other in earlier if needs_all and other.fire_us > since_us]
                if all(self._available_from(other) <= work.sent for other in (*needed, latest)):
                    return True
        return False

    def _available_from(self, work: Work) -> float:
        """A manual run with the default input stands in for the latest decided fire time."""
        later = (
            other for other in self._timeline(work.job, math.inf) if other.fire_us > work.fire_us
        )
        until = min((other.runs[0].created for other in later), default=math.inf)
        stand_ins = (
            start.done
            for start in self._starts[work.job]
            if start.shop == DEFAULT_SHOP and work.runs[0].created < start.runs[0].created < until
        )
        return min([work.done, *stand_ins])

    def _has_previous(self, work: Work) -> bool:
        for previous in reversed(self._timeline(work.job, work.fire_us - 1)):
            if previous.done <= work.sent or not previous.may_be_waived:
                return previous.done <= work.sent
        return True

    def _original(self, job: str, fire_us: Instant) -> Instant:
        document, originals = self.links[job]
        if document.get("on_closed") == "previous":
            return min(at for at in originals if at >= fire_us)
        return max(at for at in originals if at <= fire_us)

    def _decide(self, job: str, fire_us: Instant) -> Work:
        work = Work(job, fire_us, self._original(job, fire_us))
        ensure((job, work.original_us) not in self.fires, f"once: {work} is decided twice")
        work.is_backdated = "calendar" in self.links[job].document and fire_us <= self._edited_us
        self.fires[job, work.original_us] = work
        return work

    def _add_skip(self, skip: FiresSkipped, entry: Committed) -> None:
        job, times = skip.job, [fire_us for fire_us, _ in skip.fire_times] or [skip.first_us]
        is_busy = any(run.job == job.id and not run.ended for run in self.runs.values())
        run = Run(skip.id, job.id, "schedule", (job.id, times[0]), times[0], entry.index, entry.at)
        run.ended, run.status = entry.index, "skipped"
        for fire_us in times:
            work = self._decide(job.name, fire_us)
            work.may_be_waived = is_busy and job.spec.concurrency == "forbid"
            self._add(run, work)

    def _add_run(self, execution: Execution, entry: Committed) -> None:
        identity, job, at = execution.id, execution.job_id, execution.scheduled_us
        ensure(identity not in self.runs, f"repeat: {identity} is created twice")
        kind, shop = self.intents.get(execution.repair or identity, Intent("schedule"))
        name, repeated = self._names[job], self._work_of.get(execution.replay_of)
        if kind == "schedule":
            work = self._decide(name, at)
        elif kind == "start":
            self._starts[name].append(work := Work(name, at, at, shop or DEFAULT_SHOP))
        elif repeated in self._starts[name]:
            work = repeated
        else:
            work = self.fires.get((name, self._original(name, at)))
            ensure(work, f"once: {identity} repairs {name} of {rfc3339(at)}, which is undecided")
        self._add(Run(identity, job, kind, (job, at), at, entry.index, entry.at), work)

    def _add(self, run: Run, work: Work) -> None:
        self.runs[run.id], self._work_of[run.id] = run, work
        work.runs.append(run)
