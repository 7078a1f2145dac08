"""What must hold, checked with each entry of the log and at the end.

The referee folds the facts by rules of its own: from what a job is and when it was edited follow
its fire times, and each must be decided once, in order, by whoever leads. It knows nothing of the
state's maps; that all nodes have the same bytes at the same index is checked beside it.
"""

from __future__ import annotations

import dataclasses
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any
from zlib import crc32

from msgspec.structs import replace

from engine.core.ids import Instant, execution_id
from engine.dispatch.dispatcher import Request
from engine.history.storage.rows import empty_rows, project
from engine.model.calendar import Calendar
from engine.model.jobs.job import Concurrency, Guarantee, Job, MissedRunPolicy
from engine.model.pause import Pause, pause_of
from engine.model.runs.backfill import BackfillState
from engine.model.runs.execution import EXTERNAL_EPOCH, Execution, Status, Trigger
from engine.state.messages import Committed, Rejected
from engine.state.messages.calendars import CalendarSaved
from engine.state.messages.cluster import LeadershipClaimed
from engine.state.messages.executions import (
    AttemptBegun,
    AttemptEnded,
    ExecutionAdded,
    ExecutionEnded,
    FiresSkipped,
    RetryScheduled,
)
from engine.state.messages.jobs import JobCreated, JobDeleted, JobSwitched, JobUpdated
from engine.state.messages.pauses import JobsPaused, JobsResumed
from engine.state.messages.resources import ResourceSaved
from engine.state.messages.time import JobsAimed, TimeSetBack
from engine.state.messages.workers import AttemptLeased
from engine.timing.schedule import Schedule, excluding_spans
from tests.simulation.past import is_open_again

if TYPE_CHECKING:
    from tests.simulation.node import SimNode

SECOND = 1_000_000
GRACE_US = 10 * SECOND
"""A fire time that is older when a leader takes over was missed."""
SKEW_US = SECOND
BEHIND_US = 3 * SECOND
"""In the calm a fire time is decided well within this."""


class Broken(AssertionError):
    """A promise was broken; the text says which."""


def hold(promise: object, text: object) -> None:
    """Raise unless the promise holds."""
    if not promise:
        raise Broken(str(text))


@dataclass
class Run:
    """An execution that is not over."""

    execution: Execution
    running: bool
    doubtful: bool = False
    """Whether nobody knows if the last attempt had its effect."""
    semaphores: tuple[str, ...] | None = None
    """Those of which it has a permit, once it has begun."""
    is_stopping: bool = False
    """Whether it was cancelled, and its command is being terminated."""


@dataclass
class Referee:
    """`facts` are the entries as they were first heard; the rest is folded from them."""

    facts: list[Committed] = field(default_factory=list)
    digests: list[int] = field(default_factory=list)
    epoch: int = 0
    leader: str = ""
    led_since: Instant = 0
    knows_when: bool = True
    """Whether the log's time is the true one; not after all clocks were wrong."""
    free: dict[str, Instant] = field(default_factory=dict)
    """When the last run of each job's schedule had been over, had it begun when it was due."""
    jobs: dict[str, Job] = field(default_factory=dict)
    due: dict[str, Instant] = field(default_factory=dict)
    calendars: dict[str, Calendar] = field(default_factory=dict)
    pauses: dict[str, Pause] = field(default_factory=dict)
    permits: dict[str, int] = field(default_factory=dict)
    """Of each semaphore; under an empty name how many may run at once."""
    runs: dict[str, Run] = field(default_factory=dict)
    over: set[str] = field(default_factory=set)
    backfills: dict[str, list[Instant]] = field(default_factory=dict)
    """The fire times of each that was asked for."""
    filled: dict[str, list[Instant]] = field(default_factory=dict)
    effects: Counter[tuple[str, str]] = field(default_factory=Counter)
    told: list[tuple[str, str]] = field(default_factory=list)
    decided: int = 0
    seen: Counter[str] = field(default_factory=Counter)
    """What happened, by name, so that a test can ask whether all of it does."""
    right_us: Instant = 0
    """The time that was set right last."""
    ran: dict[str, set[Instant]] = field(default_factory=dict)
    """The fire times of each job that were claimed."""
    ahead: dict[tuple[str, int], set[Instant]] = field(default_factory=dict)
    """Those that had been when the job's generation was aimed by a time that was set right."""
    skips: dict[str, FiresSkipped] = field(default_factory=dict)
    opened: dict[str, list[Instant]] = field(default_factory=dict)
    """The first fire time of each skip that was taken back, until its job is aimed."""
    _schedules: dict[tuple[str, int], Schedule] = field(default_factory=dict)
    _sent: set[tuple[str, int]] = field(default_factory=set)

    # ---- what nodes and people say --------------------------------------------------------------

    def hears(self, node: SimNode, committed: Committed) -> None:
        """A node publishes an entry: the first time it is folded, then it must be the same."""
        place = committed.index - 1
        if place < len(self.facts):
            hold(self.facts[place] == committed, f"{node.id} has other facts at {committed.index}")
            return
        hold(place == len(self.facts), f"entry {committed.index} was never heard by anyone")
        self.facts.append(committed)
        self._note(committed)
        for event in committed.events:
            act = _FOLDS.get(type(event))
            if act is not None:
                act(self, event, committed)
        self._project(committed)

    def compares(self, node: SimNode, index: int) -> None:
        """Equal index, equal bytes."""
        digest = crc32(node.replica.state_bytes())
        if index <= len(self.digests):
            hold(self.digests[index - 1] == digest, f"{node.id} differs at {index}")
        else:
            self.digests.append(digest)

    def was_told(self, kind: str, what: str) -> None:
        """A write was acknowledged."""
        self.told.append((kind, what))

    def sends(self, node: SimNode, request: Request) -> None:
        """An attempt leaves a node: once, while nobody else can lead, and while it is not over."""
        execution = request.execution
        key = execution.id, execution.attempt
        hold(key not in self._sent, f"{key} is sent twice")
        self._sent.add(key)
        hold(node.group.leader is node, f"{node.id} sends {key}, and does not lead")
        known = node.replica.view.execution(execution.id)
        alive = known is not None and (known.status, known.attempt) == (Status.RUNNING, key[1])
        hold(alive, f"{node.id} sends {key}, and knows that it is over: {known}")

    def runs_at(self, worker: str, execution_id: str, attempt: int) -> None:
        """A worker runs an attempt: no other does, and it does so once."""
        key = execution_id, attempt
        hold(key not in self._sent, f"{key} is run twice, now by {worker}")
        self._sent.add(key)

    def _note(self, committed: Committed) -> None:
        seen, result = self.seen, committed.result
        seen.update(type(event).__name__ for event in committed.events)
        seen["repeated"] += committed.repeated
        seen[committed.kind] += bool(committed.events)
        if isinstance(result, Rejected):
            seen[f"{result.code} {committed.kind}"] += 1
        for event in committed.events:
            if isinstance(event, AttemptEnded):
                seen[f"attempt {event.result.outcome}"] += 1
            elif isinstance(event, ExecutionEnded):
                seen[f"end {event.status}"] += 1
            elif isinstance(event, FiresSkipped):
                seen[f"skip {event.reason.split()[0].rstrip(':')}"] += 1
            elif isinstance(event, RetryScheduled) and event.execution.asks_first:
                seen["asks first"] += 1

    def _project(self, committed: Committed) -> None:
        """The rows that all histories get: what is over, once each."""
        rows = empty_rows()
        project(committed, rows)
        ends = [e for e in committed.events if type(e) in (ExecutionEnded, FiresSkipped)]
        ids = [row[3] for row in rows["executions"]]
        told = [e.execution.id if isinstance(e, ExecutionEnded) else e.id for e in ends]
        hold(ids == told, f"the rows of {committed.index} are {ids}, its ends {told}")
        attempts = sum(isinstance(e, AttemptEnded) for e in committed.events)
        hold(len(rows["attempts"]) == attempts, f"attempts without rows at {committed.index}")

    # ---- jobs and their fire times --------------------------------------------------------------

    def _fires(self, job: Job) -> Schedule:
        key = job.id, job.generation
        known = self._schedules.get(key)
        if known is None:
            calendar = self.calendars.get(job.spec.calendar)
            known = job.spec.fires(job.id, calendar.closures if calendar else None)
            self._schedules[key] = known
        # What ran ahead of its time does not come again, unless the schedule was edited since.
        ran = sorted(self.ahead.get(key, ()))
        return excluding_spans(known, tuple((at, at + 1) for at in ran)) if ran else known

    def _must_be_decided(self, job: Job, at: Instant) -> None:
        """An edit comes after all that was due: nobody will decide that any more."""
        due = self.due.get(job.id)
        hold(due is None or due > at, f"{job.name}: an edit leaves {due} without a decision")

    def _aims(self, job: Job, next_us: Instant | None, at: Instant) -> None:
        """A job fires by a new generation or after a rest: the first time after the edit."""
        self.jobs[job.id] = job
        wanted = self._fires(job).next_after(at) if job.enabled else None
        hold(next_us == wanted, f"{job.name} is to fire at {next_us}, its schedule says {wanted}")
        self._point(job.id, next_us)

    def _point(self, job_id: str, next_us: Instant | None) -> None:
        if next_us is None:
            self.due.pop(job_id, None)
        else:
            self.due[job_id] = next_us

    def created(self, event: JobCreated, committed: Committed) -> None:
        job, next_us = event.job, event.next_us
        hold(job.id not in self.jobs, f"{job.id} is created twice")
        self.effects["created", job.id] += 1
        self.jobs[job.id] = job
        following = self._fires(job).next_after(committed.at) if job.enabled else None
        if next_us is None or following is None:
            hold(next_us == following, f"{job.name} begins at {next_us}, not {following}")
        else:  # it may be due already: it counts from the question, not from the answer
            hold(next_us <= following, f"{job.name} begins at {next_us}, after {following}")
        self._point(job.id, next_us)

    def updated(self, event: JobUpdated, committed: Committed) -> None:
        job, old = event.job, self.jobs[event.job.id]
        self.effects["edited", event.comment] += 1
        hold(job.version == old.version + 1, f"{job.name} leaps to version {job.version}")
        same = job.spec.has_same_fire_times(old.spec)
        hold(job.generation == old.generation + (not same), f"{job.name} has a wrong generation")
        if same and job.enabled and old.enabled:
            hold(event.next_us == self.due.get(job.id), f"{job.name} lost its place")
            self.jobs[job.id] = job
        else:
            self._must_be_decided(old, committed.at)
            self._aims(job, event.next_us, committed.at)
        self._rests(job)

    def _rests(self, job: Job) -> None:
        """Nothing of a disabled job's schedule waits for an attempt."""
        if not job.enabled:
            mine = [run for run in self.runs.values() if run.execution.job_id == job.id]
            left = [run for run in mine if not run.running and _of_schedule(run.execution)]
            hold(not left, f"{job.name} is disabled, and {left} waits")

    def switched(self, event: JobSwitched, committed: Committed) -> None:
        old = self.jobs[event.job.id]
        hold(event.job.enabled != old.enabled, f"{old.name} is switched to what it is")
        self._must_be_decided(old, committed.at)
        self._aims(event.job, event.next_us, committed.at)
        self._rests(event.job)

    def deleted(self, event: JobDeleted, committed: Committed) -> None:
        job = self.jobs.pop(event.job.id)
        self._must_be_decided(job, committed.at)
        self.due.pop(job.id, None)
        left = [run for run in self.runs.values() if run.execution.job_id == job.id]
        hold(not left, f"{job.name} is deleted, and {left} is open")

    def moved(self, event: CalendarSaved, committed: Committed) -> None:
        observers = [j.id for j in self.jobs.values() if j.spec.calendar == event.calendar.name]
        stated = [job.id for job, _ in event.moved]
        hold(sorted(observers) == sorted(stated), f"{stated} move, {observers} observe")
        self.calendars[event.calendar.name] = event.calendar
        for job, next_us in event.moved:
            self._must_be_decided(self.jobs[job.id], committed.at)
            self._aims(job, next_us, committed.at)

    def paused(self, event: JobsPaused | JobsResumed, _: Committed) -> None:
        if isinstance(event, JobsPaused):
            self.effects["paused", event.pause.id] += 1
        self.pauses[event.pause.id] = event.pause

    def defined(self, event: ResourceSaved, _: Committed) -> None:
        one = event.resource
        if one.kind == "semaphore":
            self.permits[f"{one.namespace}/{one.name}"] = one.body.get("permits", 1)
        elif one.kind == "namespace":
            self.permits[""] = one.body.get("quotas", {}).get("max_concurrent_jobs", 1 << 30)

    def _takes_places(self, run: Run) -> None:
        """A run begins: it has a permit of each semaphore of its job, and nobody has too many."""
        run.semaphores = self.jobs[run.execution.job_id].spec.semaphores
        for name in ("", *run.semaphores):
            having = [
                one.execution.id
                for one in self.runs.values()
                if one.semaphores is not None and name in ("", *one.semaphores)
            ]
            most = self.permits.get(name, 1 << 30)
            hold(len(having) <= most, f"{having} run at once, and {name or 'all'} has {most}")

    # ---- a time that was wrong ------------------------------------------------------------------

    def set_back(self, event: TimeSetBack, committed: Committed) -> None:
        self._leads(committed)
        hold(event.to_us < event.from_us, f"the time is set back from {event.from_us}, forward")
        self.right_us = event.to_us
        for identity, skip in list(self.skips.items()):
            if is_open_again(skip, event.to_us):
                del self.skips[identity]
                self.over.discard(identity)
                job = self.jobs.get(skip.job.id)
                if job and identity == execution_id(job.id, job.generation, skip.first_us):
                    self.opened.setdefault(job.id, []).append(skip.first_us)
        for job in self.jobs.values():
            if job.updated_at > event.to_us:
                made = min(job.created_at, event.to_us)
                self.jobs[job.id] = replace(job, created_at=made, updated_at=event.to_us)

        ahead_us = event.from_us - event.to_us
        for pause in [one for one in self.pauses.values() if one.changed_us > event.to_us]:
            start, end = (
                at - ahead_us if at and at > event.to_us else at
                for at in (pause.from_us, pause.until_us)
            )
            self.pauses[pause.id] = dataclasses.replace(pause, from_us=start, until_us=end)

    def aimed(self, event: JobsAimed, _: Committed) -> None:
        for job in self.jobs.values():
            self.ahead[job.id, job.generation] = set(self.ran.get(job.id, ()))
        for aim in event.aims:
            job, opened = self.jobs[aim.job_id], self.opened.pop(aim.job_id, [])
            following = self._fires(job).next_after(self.right_us)
            due = [*opened, *([following] if following else [])]
            wanted = min(due, default=None) if job.enabled else None
            hold(aim.next_us == wanted, f"{job.name} is aimed at {aim.next_us}, not {wanted}")
            self._point(job.id, aim.next_us)

    # ---- decisions ------------------------------------------------------------------------------

    def claimed_leadership(self, event: LeadershipClaimed, committed: Committed) -> None:
        self.epoch, self.leader, self.led_since = event.epoch, event.node, committed.at

    def _decides(
        self, job: Job, first: Instant, last: Instant, next_us: Instant | None, committed: Committed
    ) -> None:
        """The fire times from first to last are decided, now and never again."""
        due, schedule = self.due.get(job.id), self._fires(job)
        hold(first == due, f"{job.name}: {first} is decided, and {due} is next")
        hold(last <= committed.at, f"{job.name}: {last} is decided at {committed.at}, too early")
        following = schedule.next_after(last)
        hold(next_us == following, f"{job.name}: {next_us} follows {last}, not {following}")
        self.decided += schedule.count(first - 1, last)
        self._point(job.id, next_us)

    def skipped(self, event: FiresSkipped, committed: Committed) -> None:
        job = self.jobs[event.job.id]
        self._decides(job, event.first_us, event.last_us, event.next_us, committed)
        fires = self._fires(job).count(event.first_us - 1, event.last_us)
        hold(event.fires == fires, f"{job.name}: a skip of {event.fires} fires, there are {fires}")
        hold(event.reason, f"{job.name}: {event.first_us} is skipped without a reason")
        overlaps = event.reason.startswith("concurrency") and self._was_missed(event.first_us)
        if overlaps and job.spec.missed_run_policy is MissedRunPolicy.EXECUTE_ALL:
            # The run before would have been open still, had it begun on time.
            is_long = event.last_us < self.free.get(job.id, 0)
            hold(is_long, f"{job.name}: {event.first_us} is not made up for")
        self._ends(event.id)
        self.skips[event.id] = event

    def _was_missed(self, fire_us: Instant) -> bool:
        """Whether it passed while nobody led."""
        return self.knows_when and fire_us < self.led_since - GRACE_US - SKEW_US

    def _claims(self, execution: Execution, next_us: Instant | None, committed: Committed) -> None:
        job, at = self.jobs[execution.job_id], execution.scheduled_us
        self._leads(committed)
        if self._was_missed(at) and job.spec.concurrency is not Concurrency.ALLOW:
            self.seen["made up for"] += 1
        held = pause_of(self.pauses.values(), job, at)
        hold(held is None, f"{job.name} runs at {at}, in {held}")
        wanted = execution_id(job.id, job.generation, at)
        hold(execution.id == wanted, f"{job.name} at {at} runs as {execution.id}, not {wanted}")
        self._decides(job, at, at, next_us, committed)
        self.ran.setdefault(job.id, set()).add(at)

    def _leads(self, committed: Committed) -> None:
        hold(
            committed.actor == self.leader,
            f"entry {committed.index} is of {committed.actor}, and {self.leader} leads",
        )

    # ---- executions -----------------------------------------------------------------------------

    def _opens(self, execution: Execution, running: bool) -> None:
        job = self.jobs[execution.job_id]
        fresh = execution.id not in self.runs and execution.id not in self.over
        hold(fresh, f"{execution.id} of {job.name} runs twice")
        may_queue = job.spec.concurrency is Concurrency.QUEUE and not running
        if job.spec.concurrency is not Concurrency.ALLOW and not may_queue:
            others = [key for key, run in self.runs.items() if run.execution.job_id == job.id]
            if job.spec.concurrency is Concurrency.REPLACE and not running:
                others = [key for key in others if not self.runs[key].is_stopping]
            hold(not others, f"{job.name}: {execution.id} overlaps {others}")
        self.runs[execution.id] = Run(execution, running)

    def leased(self, event: AttemptLeased, _: Committed) -> None:
        self.runs[event.execution.id].is_stopping = bool(event.execution.stop_reason)

    def _ends(self, identity: str) -> None:
        hold(identity not in self.over, f"{identity} ends twice")
        self.over.add(identity)

    def added(self, event: ExecutionAdded, committed: Committed) -> None:
        execution = event.execution
        self._opens(execution, running=False)
        if event.claimed:
            self._claims(execution, event.next_us, committed)
        elif execution.backfill:
            self._leads(committed)
            self.filled.setdefault(execution.backfill, []).append(execution.scheduled_us)
        elif execution.trigger is Trigger.MANUAL:
            self.effects["triggered", execution.id] += 1

    def begun(self, event: AttemptBegun, committed: Committed) -> None:
        execution = event.execution
        worker = execution.lease.worker if execution.lease else ""
        if not worker:
            self._leads(committed)
        if event.claimed:
            self._opens(execution, running=True)
            self._claims(execution, event.next_us, committed)
        run = self.runs[execution.id]
        hold(event.claimed or not run.running, f"{execution.id} begins while it runs")
        before = run.execution.attempt
        hold(execution.attempt == before, f"{execution.id}: {execution.attempt} after {before}")
        mark = execution.epoch, execution.node
        wanted = (EXTERNAL_EPOCH, committed.actor) if worker else (self.epoch, self.leader)
        hold(mark == wanted, f"{execution.id} begins under {mark}")
        version = self.jobs[execution.job_id].version
        hold(execution.job_version == version, f"{execution.id} is not sent by version {version}")
        self._has_waited(execution)
        # Retries and offers to workers may stem from before an edit of the policy.
        is_first_start = run.semaphores is None and not worker
        if is_first_start and self.jobs[execution.job_id].spec.concurrency is Concurrency.QUEUE:
            own = [
                key
                for key, other in self.runs.items()
                if other.execution.job_id == execution.job_id
            ]
            hold(own[0] == execution.id, f"{execution.id} passes {own[0]} in the queue")
        run.execution, run.running = execution, True
        if run.semaphores is None:
            self._takes_places(run)
            self.seen["begins after a wait"] += bool(execution.waited)

    def _has_waited(self, execution: Execution) -> None:
        """A run that is to wait for all begins once their fire times until its own are decided."""
        given = self.jobs[execution.job_id].spec.dependencies
        waits = given and given.condition.startswith("all") and execution.attempt == 1
        if waits and self.knows_when and _of_schedule(execution):
            for job in self.jobs.values():
                due = self.due.get(job.id)
                is_named = given and f"{job.namespace}/{job.name}" in given.depends_on
                is_early = is_named and due is not None and due <= execution.scheduled_us
                hold(not is_early, f"{execution.id} begins before {job.name} is at {due}")

    def attempt_ended(self, event: AttemptEnded, _: Committed) -> None:
        run, result = self.runs[event.execution.id], event.result
        hold(run.running, f"an attempt of {event.execution.id} ends that never began")
        hold(result.attempt == run.execution.attempt, f"{event.execution.id}: another attempt ends")
        self._is_told_as_sent(event.execution, event.job)
        run.running = False
        run.doubtful = result.is_doubtful

    def retried(self, event: RetryScheduled, _: Committed) -> None:
        execution, run = event.execution, self.runs[event.execution.id]
        spec = self.jobs[execution.job_id].spec
        before = run.execution
        hold(not run.running, f"{execution.id} waits while it runs")
        rests = not self.jobs[execution.job_id].enabled and _of_schedule(execution)
        hold(not rests, f"{execution.id} is tried again, and its job is disabled")
        hold(execution.attempt == before.attempt + 1, f"{execution.id} leaps over an attempt")
        if execution.failures > before.failures:
            hold(execution.failures < spec.retry_policy.max_attempts, f"{execution.id}: too often")
        self._doubt(run, execution, spec.guarantee)
        run.execution = execution

    @staticmethod
    def _doubt(run: Run, execution: Execution, guarantee: Guarantee) -> None:
        """What its guarantee says of an attempt in doubt."""
        if not run.doubtful:
            return
        hold(guarantee is not Guarantee.AT_MOST_ONCE, f"{execution.id} is sent again")
        asks = execution.asks_first or guarantee is not Guarantee.EFFECT_ONCE
        hold(asks, f"{execution.id} is sent again unasked")

    def ended(self, event: ExecutionEnded, committed: Committed) -> None:
        execution = event.execution
        run = self.runs.pop(execution.id, None)
        hold(run is not None, f"{execution.id} ends and is not open")
        hold(run and not run.running, f"{execution.id} ends, and its attempt does not")
        self._is_told_as_sent(execution, event.job)
        if _of_schedule(execution):
            took_us = committed.at - execution.started_us if execution.started_us else 0
            self.free[execution.job_id] = execution.scheduled_us + took_us + SKEW_US
        self._ends(execution.id)
        known = event.reason or event.status is Status.SUCCESS
        hold(known, f"{execution.id} ends as {event.status} without a reason")

    @staticmethod
    def _is_told_as_sent(execution: Execution, job: Job) -> None:
        version = execution.job_version
        hold(job.version == version, f"{execution.id} of {version} is told as of {job.version}")

    # ---- the end --------------------------------------------------------------------------------

    def unfinished(self, now: Instant, nodes: list[SimNode]) -> str:
        """What of a calm cluster is not done yet; empty where all is."""
        ends = {node.id: node.applied for node in nodes}
        if len(set(ends.values())) > 1:
            return f"nodes are at {ends}"
        for node in nodes:
            if node.feed.filling or node.rows.watermark != node.applied:
                return f"the history of {node.id} is at {node.rows.watermark} of {node.applied}"
        late = {job: at for job, at in self.due.items() if at < now - BEHIND_US}
        if late:
            return f"due and not decided at {now}: {late}"
        view = nodes[0].replica.view
        if view.now_us > now + BEHIND_US:
            return f"the log is {view.now_us - now} ahead of the time"
        silent = {
            job.name: self.due.get(job.id) for job in view.jobs() if self._is_silent(job, now)
        }
        if silent:
            return f"at {now} jobs wait for {silent}"
        old = now - 4 * SECOND
        for run in view.open_executions():
            if max(run.due_us, run.scheduled_us, run.attempt_started_us) < old:
                return f"{run} never ends"
        running = [one.id for one in view.backfills() if one.state is BackfillState.RUNNING]
        return f"backfills never end: {running}" if running else ""

    def _is_silent(self, job: Job, now: Instant) -> bool:
        following = self._fires(job).next_after(now) if job.enabled else None
        due = self.due.get(job.id)
        return following is not None and (due is None or due > following)

    def closes(self, nodes: list[SimNode]) -> None:
        """What must hold of all that happened, once it is over."""
        whole = list(range(1, len(self.facts) + 1))
        for node in nodes:
            hold(node.rows.durable == whole, f"the history of {node.id} has holes or doubles")
        for (kind, what), count in self.effects.items():
            hold(count == 1 or not what, f"{what} was {kind} {count} times")
        for kind, what in self.told:
            hold(self.effects[kind, what], f"{what} was {kind}, it was said, and is not there")
        for backfill in nodes[0].replica.view.backfills():
            asked, done = self.backfills[backfill.id], self.filled.get(backfill.id, [])
            whole_or_part = done == asked[: len(done)]
            hold(whole_or_part, f"{backfill.id} ran {done} of {asked}")
            if backfill.state is BackfillState.DONE:
                hold(len(done) == len(asked), f"{backfill.id} is done and ran {done} of {asked}")
        view = nodes[0].replica.view
        hold({run.id for run in view.open_executions()} == set(self.runs), "other runs are open")
        hold({job.id: job for job in view.jobs()} == self.jobs, "the state has other jobs")


def _of_schedule(execution: Execution) -> bool:
    return execution.trigger is Trigger.SCHEDULE


Fold = Callable[[Referee, Any, Committed], None]
_FOLDS: dict[type, Fold] = {
    LeadershipClaimed: Referee.claimed_leadership,
    JobCreated: Referee.created,
    JobUpdated: Referee.updated,
    JobSwitched: Referee.switched,
    JobDeleted: Referee.deleted,
    CalendarSaved: Referee.moved,
    ResourceSaved: Referee.defined,
    JobsPaused: Referee.paused,
    JobsResumed: Referee.paused,
    FiresSkipped: Referee.skipped,
    TimeSetBack: Referee.set_back,
    JobsAimed: Referee.aimed,
    ExecutionAdded: Referee.added,
    AttemptBegun: Referee.begun,
    AttemptLeased: Referee.leased,
    AttemptEnded: Referee.attempt_ended,
    RetryScheduled: Referee.retried,
    ExecutionEnded: Referee.ended,
}
