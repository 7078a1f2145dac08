"""The invariants of the `mixes` simulation.

Each check sees only what can be observed from outside: the events of the log, the requests that
reach the server, and the messages that reach a channel.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable
from typing import Any
from urllib.parse import parse_qs, urlsplit
from zlib import crc32

from engine.core.clock import SECOND_US
from engine.core.ids import Instant
from engine.dispatch.dispatcher import Request
from engine.model.incident import AlertKind, Incident, Message, NotificationReason
from engine.model.jobs.job import Guarantee, Job
from engine.model.runs.execution import Execution, Status
from engine.model.workflows.workflow import Graph, graph_of, is_step, workflow_id
from engine.state.messages import Committed, Event, Rejected
from engine.state.messages.executions import (
    AttemptBegun,
    AttemptEnded,
    ExecutionAdded,
    ExecutionEnded,
    ExecutionQueued,
    FiresSkipped,
)
from engine.state.messages.incidents import IncidentChanged
from engine.state.messages.jobs import JobCreated
from engine.state.messages.targets import AttemptPutOff
from tests.simulation.mixes.dispatch import Response
from tests.simulation.mixes.scenario import (
    BYSTANDER,
    BYSTANDER_PERIOD_S,
    CLEANUP,
    ENTRIES,
    TEAM,
    Scenario,
)
from tests.simulation.referee import ensure

ON_TIME_US = SECOND_US // 4
LONG_WAIT_US = SECOND_US
"""Wait time after which the simulated nodes raise an alarm."""
ALARM_DUE_US = 10 * SECOND_US
"""Wait time by which that alarm must be sent. The notifier checks for alarms every 5 s."""
DIGEST_INTERVAL = 32
"""The states of the nodes are compared after this many log entries."""
_FAILURES = (AlertKind.FAILED, AlertKind.MISSED)

Work = tuple[Any, ...]
"""Identifies work across retries and resumes: the first run, then (step, entry) pairs."""


class Check:
    """An invariant. Each method raises `Broken` if it sees a violation."""

    def on_event(self, event: Event, at: Instant) -> None:
        """An event was committed."""

    def on_request(self, request: Request, response: Response, at: Instant) -> None:
        """A request reached the server."""


class Isolation(Check):
    """The failures of one job never delay, repeat or suppress the runs of another."""

    def __init__(self) -> None:
        self._failed_jobs: set[str] = set()
        self._bystander = defaultdict[Instant, list[Instant]](list)

    def on_request(self, request: Request, response: Response, at: Instant) -> None:
        if response.status != 200:
            self._failed_jobs.add(request.job.id)
        if request.job.name == BYSTANDER:
            self._bystander[request.execution.scheduled_us].append(at)

    def on_event(self, event: Event, at: Instant) -> None:
        if isinstance(event, AttemptPutOff):
            run = event.execution
            ensure(
                run.job_id in self._failed_jobs,
                f"isolation: {run.id} waits for {run.waited}, but its job has never failed",
            )
            was_lost = run.attempt - 1 > run.failures
            ensure(was_lost or not run.permits, f"isolation: {run.id} is held with {run.permits}")

    def check_bystander(self, start: Instant, end: Instant) -> None:
        """Check the bystander's fire times in a period without node faults."""
        period_us = BYSTANDER_PERIOD_S * SECOND_US
        for fire in range(start - start % period_us + period_us, end - ON_TIME_US, period_us):
            delays = [at - fire for at in self._bystander[fire]]
            is_on_time = len(delays) == 1 and delays[0] < ON_TIME_US
            ensure(
                is_on_time, f"isolation: the bystander's run at {fire} is sent after {delays} us"
            )


class Waits(Check):
    """A run that waits a long time for a permit, a slot or its job's queue raises an alarm.

    `MixWorld` checks that every run ends.
    """

    def __init__(self) -> None:
        self._since: dict[str, Instant] = {}
        self._long_waits: list[str] = []
        self._has_alarm = False

    def on_event(self, event: Event, at: Instant) -> None:
        if isinstance(event, ExecutionAdded | ExecutionQueued | AttemptBegun | ExecutionEnded):
            run = event.execution
            if at - self._since.pop(run.id, at) > ALARM_DUE_US:
                self._long_waits.append(run.id)
            if (run.is_waiting_for_permits or run.is_queued) and not isinstance(
                event, ExecutionEnded
            ):
                self._since[run.id] = at
        elif isinstance(event, IncidentChanged) and event.incident.messages:
            self._has_alarm |= event.incident.key.startswith("alarm:long_wait:")

    def check_alarms(self) -> None:
        is_reported = self._has_alarm or not self._long_waits
        ensure(is_reported, f"progress: {self._long_waits} waited long without an alarm")


class Limits(Check):
    """No quota or semaphore is ever exceeded."""

    def __init__(self, scenario: Scenario):
        self._limits = {f"{TEAM}/{name}": count for name, count in scenario.permits.items()}
        self._limits |= {TEAM: scenario.quota} if scenario.quota else {}
        self._running: dict[str, tuple[str, ...]] = {}
        self._ended: set[str] = set()

    def on_request(self, request: Request, response: Response, at: Instant) -> None:
        if request.execution.id in self._ended:  # a cancel that the sender has not applied yet
            return
        self._running[request.execution.id] = (request.job.namespace, *request.job.spec.semaphores)
        for name, limit in self._limits.items():
            runs = [run for run, names in self._running.items() if name in names]
            ensure(len(runs) <= limit, f"limits: {runs} run at once, but {name} allows {limit}")

    def on_event(self, event: Event, at: Instant) -> None:
        if isinstance(event, AttemptEnded | ExecutionEnded):
            self._running.pop(event.execution.id, None)
        if isinstance(event, ExecutionEnded):
            self._ended.add(event.execution.id)


class Results(Check):
    """No work is repeated unintentionally, and a success means that all work is done."""

    def __init__(self) -> None:
        self._graphs: dict[str, Graph] = {}
        self._work: dict[str, Work] = {}
        self._done: dict[Work, str] = {}
        """The work that succeeded and was not compensated, with the receipt that it returned."""
        self._maybe_done: set[Work] = set()
        self._responses: dict[tuple[str, int], Response] = {}
        self._resumed: set[str] = set()

    def on_event(self, event: Event, at: Instant) -> None:
        if isinstance(event, ExecutionAdded | AttemptBegun | ExecutionEnded):
            run = event.execution
            if run.id not in self._work:
                self._work[run.id] = self._identify(run)
        if isinstance(event, ExecutionEnded):
            work = self._work[run.id]
            if event.status is Status.SUCCESS:
                self._succeeded(work, run, event.job)
            is_compensation = run.part and run.part.node == "undo"
            if is_compensation and event.status in (Status.SUCCESS, Status.UNKNOWN):
                self._forget((*work[:-2], "a"))
                # A step after it runs again too, but never if it is at_most_once.
                for name in self._graphs[workflow_id(run.job_id)].following(["a"]):
                    self._forget((*work[:-2], name), is_undone=False)
        if isinstance(event, JobCreated) and event.job.spec.is_workflow:
            self._graphs[event.job.id] = graph_of(event.job)

    def _identify(self, run: Execution) -> Work:
        if run.part:
            return *self._work[run.part.run], run.part.node, run.part.item
        if not run.replay_of:
            return (run.id,)
        ensure(run.replay_of not in self._resumed, f"repeat: {run.replay_of} is resumed twice")
        self._resumed.add(run.replay_of)
        return self._work[run.replay_of]

    def _forget(self, step: Work, *, is_undone: bool = True) -> None:
        """A step must run again with everything inside it."""
        self._done = {
            work: receipt for work, receipt in self._done.items() if work[: len(step)] != step
        }
        if is_undone:
            self._maybe_done = {work for work in self._maybe_done if work[: len(step)] != step}

    def _succeeded(self, work: Work, run: Execution, job: Job) -> None:
        self._done[work] = ""
        if job.spec.is_workflow:
            graph = graph_of(job)
            for name, node in graph.nodes.items():
                if not node.compensates and not graph.fallbacks_of(name):
                    for item in ENTRIES if node.each else (-1,):
                        is_done = (*work, name, item) in self._done
                        ensure(is_done, f"success: {run.id} succeeds without {name}[{item}]")
        elif not job.spec.runs_elsewhere:
            response = self._responses.get((run.id, run.attempt))
            ensure(response and response.status == 200, f"success: {run.id} got {response}")
            self._done[work] = response.receipt

    def on_request(self, request: Request, response: Response, at: Instant) -> None:
        run, spec = request.execution, request.job.spec
        work = self._work[run.id]
        ensure((run.id, run.attempt) not in self._responses, f"repeat: {run.id} is sent twice")
        self._responses[run.id, run.attempt] = response
        if run.part and run.part.node in ("undo", CLEANUP):  # these run in each resumed run
            work = (run.id,)
        ensure(work not in self._done, f"repeat: {run.id} repeats {work}, which has succeeded")
        if spec.guarantee is Guarantee.AT_MOST_ONCE:
            ensure(work not in self._maybe_done, f"repeat: {run.id} repeats at_most_once {work}")
            if response.may_have_effect:
                self._maybe_done.add(work)
        if query := urlsplit(spec.url).query:
            receipt = self._done.get((*work[:-2], "source", -1))
            is_whole = receipt and parse_qs(query) == {"receipt": [receipt]}
            ensure(
                is_whole, f"success: {run.id} sends {query}, but its source returned {receipt!r}"
            )


class Alerting(Check):
    """Every failure reaches the operators and the team, and no incident is resolved early."""

    def __init__(self) -> None:
        self._failures: dict[str, tuple[Job, Instant]] = {}
        """When each job last failed, missed its ping or was skipped for the third time in a row."""
        self._failing: dict[str, Instant] = {}
        """When each job first failed since its latest success."""
        self._succeeded: dict[str, Instant] = {}
        self._skips = Counter[str]()
        self._parents: dict[str, list[str]] = {}
        """The job of each run, followed by those of its enclosing workflow runs."""
        self._steps = defaultdict[str, set[str]](set)
        """The jobs that have failed within each workflow, or have blocked a dependent."""
        self._ids: dict[str, str] = {}
        self._incidents: dict[tuple[str, int], Incident] = {}
        self._announced = defaultdict[tuple[str, str], set[tuple[str, int]]](set)

    def on_event(self, event: Event, at: Instant) -> None:
        match event:
            case ExecutionEnded(status=Status.SUCCESS, execution=run, job=job):
                self._succeeded[job.id] = max(run.scheduled_us, self._succeeded.get(job.id, 0))
                self._skips.pop(job.id, None)
                self._failing.pop(job.id, None)
            case ExecutionEnded(reason=reason) if "a user stopped it" in reason:
                pass  # a user's decision needs no alert
            case ExecutionEnded(status=Status.FAILED | Status.UNKNOWN, execution=run, job=job):
                self._fail(job, run.scheduled_us, at)
                for workflow in self._parents[run.part.run] if run.part else ():
                    self._steps[workflow].add(job.id)
            case AttemptBegun(execution=run):
                outer = self._parents[run.part.run] if run.part else []
                self._parents[run.id] = [run.job_id, *outer]
            case FiresSkipped(job=job, reason=reason) if reason.startswith("missed"):
                self._fail(job, event.last_us, at)
            case FiresSkipped(job=job, reason=reason):
                self._skip(job, reason, at)
            case ExecutionEnded(status=Status.SKIPPED, execution=run) if run.trigger == "schedule":
                self._skip(event.job, event.reason, at)
            case JobCreated(job=job):
                self._ids[f"{job.namespace}/{job.name}"] = job.id
            case IncidentChanged(incident=incident):
                before = self._incidents.get((incident.id, incident.openings))
                self._incidents[incident.id, incident.openings] = incident
                self._note_workflows(incident)
                if before and before.is_open and not incident.is_open:
                    self._check_resolution(incident)

    def _fail(self, job: Job, fire_us: Instant, at: Instant) -> None:
        self._failures[job.id] = job, at
        if not is_step(job.id) and fire_us > self._succeeded.get(job.id, 0):
            self._failing.setdefault(job.id, at)

    def _skip(self, job: Job, reason: str, at: Instant) -> None:
        if reason.startswith("dependencies"):
            self._steps[job.id].update(self._ids[name] for name in job.spec.depends_on)
        if reason.startswith(("dependencies", "no room")):
            self._skips[job.id] += 1
            if self._skips[job.id] == 3:
                self._failures[job.id] = job, at

    def _note_workflows(self, incident: Incident) -> None:
        """A job that joins the incident of its step or upstream needs no message of its own."""
        key = incident.id, incident.openings
        for job in filter(self._steps.__contains__, incident.jobs):
            for namespace in ("default", TEAM):
                if any(key in self._announced[step, namespace] for step in self._steps[job]):
                    self._announced[job, namespace].add(key)

    def _check_resolution(self, incident: Incident) -> None:
        if incident.kind not in _FAILURES:
            return
        covered = {job for other in self._incidents.values() if other.is_open for job in other.jobs}
        for job in incident.jobs:
            # A failure of the last second may not have reached the leader yet.
            if job in self._failing and self._failing[job] < incident.resolved_us - SECOND_US:
                ensure(
                    job in covered, f"alerts: {incident.key} is resolved while {job} still fails"
                )

    def on_message(self, incident: Incident, message: Message) -> None:
        if incident.kind in _FAILURES and message.news is not NotificationReason.RESOLVED:
            namespace = message.channel.split("/")[1]
            for job in incident.jobs:
                self._announced[job, namespace].add((incident.id, incident.openings))
            # A message also names its own jobs, even if the incident has reopened without them.
            origin = next(
                candidate
                for candidate in self._incidents.values()
                if any(sent.id == message.id for sent in candidate.messages)
            )
            for job in message.jobs:
                self._announced[job, namespace].add((origin.id, origin.openings))
            self._note_workflows(origin)

    def failures(self) -> list[tuple[Job, Instant]]:
        return list(self._failures.values())

    def is_reported(self, job: Job, at: Instant) -> bool:
        """Return whether each channel was notified of an incident for the job open until `at`."""
        return all(
            any(
                self._incidents[key].is_open or self._incidents[key].resolved_us >= at
                for key in self._announced[job.id, namespace]
            )
            for namespace in ("default", job.namespace)
        )


class LogObserver:
    """Replacement for `Referee` that records the log and compares the states of the nodes.

    Attributes:
        facts: the log.
        seen: counts events and outcomes by name, so that a test can check their coverage.
    """

    def __init__(self) -> None:
        self._digests: dict[int, int] = {}
        self.facts: list[Committed] = []
        self.seen = Counter[str]()

    def hears(self, _node: Any, committed: Committed) -> None:
        if committed.index <= len(self.facts):
            return
        self.facts.append(committed)
        result = committed.result
        ensure(not isinstance(result, Rejected) or result.code != "STORE_ERROR", result)
        self._on_entry(committed)

    def compares(self, node: Any, index: int) -> None:
        if index % DIGEST_INTERVAL == 0:
            digest = crc32(node.replica.state_bytes())
            ensure(
                self._digests.setdefault(index, digest) == digest, f"{node.id} differs at {index}"
            )

    def _on_entry(self, entry: Committed) -> None:
        raise NotImplementedError


class Observer(LogObserver):
    """Passes each log entry and request to the checks.

    Attributes:
        resumable: the outermost workflow runs that did not succeed.
    """

    def __init__(self, scenario: Scenario, now_us: Callable[[], Instant]):
        super().__init__()
        self.isolation, self.waits, self.alerting = Isolation(), Waits(), Alerting()
        self._checks = (self.isolation, self.waits, Limits(scenario), Results(), self.alerting)
        self._now_us = now_us
        self.resumable: list[str] = []

    def _on_entry(self, entry: Committed) -> None:
        for event in entry.events:
            self._note(event)
            for check in self._checks:
                check.on_event(event, entry.at)

    def on_request(self, request: Request, response: Response) -> None:
        for check in self._checks:
            check.on_request(request, response, self._now_us())

    def _note(self, event: Event) -> None:
        self.seen[type(event).__name__] += 1
        if isinstance(event, FiresSkipped):
            self.seen[f"skip {event.reason.split()[0].rstrip(':')}"] += 1
        elif isinstance(event, ExecutionEnded):
            run, is_workflow = event.execution, event.job.spec.is_workflow
            self.seen[f"{run.trigger} {event.status}"] += 1
            self.seen["resumed sub-workflow"] += bool(run.part and run.replay_of)
            self.seen["deadlock"] += "deadlock" in event.reason
            if is_workflow and not run.part and event.status is not Status.SUCCESS:
                self.resumable.append(run.id)
