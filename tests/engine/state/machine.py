"""A state machine with a short method for each common command, at any log format level."""

from engine.core.ids import execution_id
from engine.core.version import LEVEL
from engine.federation.assignments import Assignment, HandoffChange
from engine.federation.region_choice import EffectivePlacement
from engine.model.events.event_batch import Intake
from engine.model.jobs.canary import CanaryRule
from engine.model.kinds import KINDS
from engine.model.pause import Pause
from engine.model.pause_document import parse_scope
from engine.model.runs.backfill import Backfill
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.runs.redrive import Redrive
from engine.scheduler.pings import assign_fire_time
from engine.state.entry import Entry
from engine.state.machine import apply
from engine.state.messages.backfills import StartBackfill
from engine.state.messages.cluster import Barrier
from engine.state.messages.events import TakeEvents, TakenEvent
from engine.state.messages.executions import (
    Begin,
    Fire,
    RecordExecutions,
    StartExecutions,
    TriggerJob,
)
from engine.state.messages.jobs import UpdateJob
from engine.state.messages.owners import OwnershipChanged, OwnershipTransferred
from engine.state.messages.pauses import PauseJobs
from engine.state.messages.pings import Ping, RecordPings, Signal
from engine.state.messages.redrives import StartRedrive
from engine.state.messages.regions import ChangeHandoffs
from engine.state.messages.resources import ApplyResources, Draft, ResourceDeleted, ResourceSaved
from engine.state.messages.targets import PutOff, PutOffAttempts
from engine.state.messages.workers import ClaimAttempts, RegisterWorker
from tests.kit.flows import Flows
from tests.kit.jobs import SECOND, new_job, spec

MINUTE = 60 * SECOND
HOUR = 60 * MINUTE
NOW = 10 * HOUR
"""The time at which a `Machine` starts, and at which its jobs are first due."""
HTTP = {"type": "http", "config": {"url": "http://127.0.0.1:9/"}}
APPROVAL = {"type": "approval"}
ONCE = {"retry_policy": {"max_attempts": 1}}
RESOURCE_EVENTS = {ResourceSaved, ResourceDeleted, OwnershipChanged, OwnershipTransferred}


def dispatch(protocol, **options):
    """Return the fields of a job that is not a webhook."""
    return {"webhook": None, "dispatch": {"type": protocol, protocol: options}}


ON_NODE = dispatch("command", run="true")
ON_WORKER = dispatch("command", run="true", labels={"host": "db"}) | {
    "as_cron": False,
    "retry_policy": {"max_attempts": 3},
}
"""A command that waits for its worker and for a slot, and is retried."""
HEARTBEAT = dispatch("heartbeat", grace="5s")


def job_step(name, **config):
    return {"type": "job", "config": {"job": name, **config}}


def draft(key, **body):
    kind, namespace, name = key.split("/")
    return Draft(kind=kind, namespace=namespace, name=name, body=body)


class Machine(Flows):
    """Applies commands as `actor` at `level`. The job called NAME has the ID `job_NAME`."""

    def __init__(self, level=LEVEL):
        self.level, self.actor, self.subscribers = level, "alice", []
        super().__init__(lambda name, _: None if name.startswith("bad") else "ok")
        self.now = NOW
        self.ok(Barrier())

    def do(self, command, request_id="", **fields):
        self.index += 1
        fields = {"at": self.now, "level": self.level, "clock": self.state.clock} | fields
        entry = Entry(actor=self.actor, request_id=request_id, command=command, **fields)
        committed = apply(self.state, self.index, entry)
        self.committed.append(committed)
        self.view.record_change(
            jobs=any(event.LISTS_JOBS for event in committed.events),
            resources=bool(committed.event_types & RESOURCE_EVENTS),
        )
        for subscriber in (self.due.on_committed, *self.subscribers):
            subscriber(committed)
        return committed

    def refused(self, command):
        rejection = super().refused(command)
        assert rejection.code != "STORE_ERROR", rejection.message
        return rejection

    def lead(self, command_type, **fields):
        """Apply a command in the current epoch, and return its result."""
        return self.ok(command_type(epoch=self.state.epoch, **fields))

    def events(self, event_type=object):
        """Return the latest entry's events of a type."""
        return [event for event in self.committed[-1].events if isinstance(event, event_type)]

    def history(self, event_type):
        return [
            event for entry in self.committed for event in entry.events if type(event) is event_type
        ]

    @property
    def runs(self):
        return self.state.executions

    def save(self, key, **body):
        self.ok(ApplyResources(save=(draft(key, **body),)))

    def delete(self, *keys):
        self.ok(ApplyResources(delete=keys))

    def quotas(self, quotas):
        self.save("namespace//default", quotas=quotas)

    def deny(self, **fields):
        """Save a policy that denies runs."""
        policy = KINDS["policy"].read({"id": "stop", "type": "execution", "rules": [{}]} | fields)
        self.save(f"policy/{policy.namespace}/stop", **policy.body)

    def add(self, name="a", next_us=NOW, **fields):
        """Create and return a job that fires every ten seconds and allows overlap."""
        self.with_jobs(new_job(name, next_us, **self._defaults(fields)))
        return self.state.jobs[f"job_{name}"]

    def update(self, name="a", changes=None, **options):
        """Return the command that replaces a job with the default one plus `changes`."""
        options = {"enabled": True, "next_us": self.now + MINUTE} | options
        return UpdateJob(
            id=f"job_{name}", spec=spec(**{"name": name} | self._defaults(changes or {})), **options
        )

    def edit(self, name="a", **changes):
        self.ok(self.update(name, changes))

    def start_canary(self, name="a", **changes):
        self.ok(self.update(name, {"timeout": "7s"} | changes, canary=CanaryRule(steps=(50, 75))))

    @staticmethod
    def _defaults(fields):
        return {"schedule": "*/10 * * * * *", "concurrency": "allow"} | fields

    def pause(self, from_us=0, until_us=None, scope="all"):
        pause = Pause(
            id=f"pau_{self.index}",
            scope=parse_scope(scope),
            from_us=from_us,
            until_us=until_us,
            note="",
            by=self.actor,
        )
        return self.ok(PauseJobs(pause=pause))

    def fire(self, name="a"):
        """Advance to a job's next fire time, claim it, and return the ID of its run."""
        job = self.state.jobs[f"job_{name}"]
        fire_us = self.state.next_us[job.id]
        self.now = max(self.now, fire_us)
        self.lead(
            StartExecutions, fires=(Fire(job.id, job.generation, fire_us, fire_us + 10 * SECOND),)
        )
        return execution_id(job.id, job.generation, fire_us)

    def trigger(self, name="a", **fields):
        """Create a manual run without starting it, and return its ID."""
        return self.ok(
            TriggerJob(job_id=f"job_{name}", execution_id=f"exe_{self.index:03}", **fields)
        )

    def start(self, run):
        """Try to start a pending run's next attempt, and return the run's ID."""
        self.lead(StartExecutions, begins=(Begin(run, self.runs[run].attempt),))
        return run

    def result(self, run, outcome="success", **fields):
        fields = {
            "attempt": self.runs[run].attempt,
            "started_us": self.now,
            "finished_us": self.now,
        } | fields
        return AttemptResult(execution_id=run, outcome=AttemptOutcome(outcome), **fields)

    def report(self, run, outcome="success", **fields):
        return self.ok(RecordExecutions(results=(self.result(run, outcome, **fields),)))

    def put_off(self, run):
        """Make a running attempt wait up to a minute for the target `host`."""
        attempt, begun_us = self.runs[run].attempt, self.runs[run].attempt_started_us
        return self.lead(
            PutOffAttempts,
            attempts=(PutOff(run, attempt, begun_us, "host", "its target", self.now + MINUTE),),
        )

    def ping(self, signal, name="a", **fields):
        ping = Ping(
            job_id=f"job_{name}",
            signal=Signal(signal),
            at_us=self.now,
            **{"execution_id": f"exe_{self.index}"} | fields,
        )
        return self.ok(
            RecordPings(pings=(assign_fire_time(self.view, self.view.job(ping.job_id), ping),))
        )

    def join(self, worker="w1", labels=("host=db",), **fields):
        self.ok(
            RegisterWorker(
                worker=worker, session="s", labels=labels, version="1", places=4, **fields
            )
        )

    def claim(self, worker="w1", most=9, **fields):
        return self.ok(
            ClaimAttempts(worker=worker, session="s", turn=self.index, most=most, **fields)
        )

    def backfill(self, key="bf", name="a", **fields):
        """Start a backfill of the fire times 10, 20 and 30 seconds."""
        backfill = Backfill(
            id=key,
            job_id=f"job_{name}",
            spans=((10 * SECOND, 31 * SECOND),),
            total=3,
            next_us=10 * SECOND,
            **fields,
        )
        return self.do(StartBackfill(backfill=backfill)).result

    def redrive(self, key="rd", names="a", every_us=SECOND):
        """Start a redrive of the runs `old_0`, `old_1` and so on, one for each job name."""
        runs = tuple((f"old_{index}", f"job_{name}") for index, name in enumerate(names))
        redrive = Redrive(
            id=key, runs=runs, namespaces=("default",), total=len(runs), every_us=every_us
        )
        return self.do(StartRedrive(redrive=redrive)).result

    def take(self, *marks, name="a", key="", fits=0, text="{}", **intake):
        """Send events to the trigger `t`. An event proposes the run `evt_MARK`."""
        if "trigger/default/t" not in self.state.resources:
            self.save("trigger/default/t")
        events = tuple(TakenEvent(0, mark, f"evt_{mark}", key, text, fits) for mark in marks)
        return self.do(
            TakeEvents(
                intakes=(Intake("trigger/default/t", f"job_{name}", **intake),), events=events
            )
        ).result

    def hand_off(self, name="a", region="eu", *, is_active=True, **fields):
        """Assign a job to a region, and start or stop running it here."""
        assignment = Assignment(
            author=region, job=f"default/{name}", placing=EffectivePlacement(), fallback=region
        )
        change = HandoffChange(assignment=assignment, is_active=is_active, **fields)
        self.lead(
            ChangeHandoffs, ballot=self.state.register.accepted, changes={f"job_{name}": change}
        )

    def advance(self):
        """Start the workflow steps that are ready, without a response from their targets."""
        while command := self.due.plan(self.now, epoch=self.state.epoch, policies=None):
            self.ok(command)
            if not self.events():
                break

    def launch(self, nodes, *edges, name="flow", **fields):
        """Create a workflow, start a run and its first steps, and return the run's ID."""
        self.workflow(nodes, *edges, name=name, **fields)
        run = self.start(self.trigger(name))
        self.advance()
        return run

    def steps(self, node):
        """Return the IDs of the open runs of a step."""
        return [run.id for run in self.runs.values() if run.part and run.part.node == node]
