"""A command that adds one of each thing that the state limits."""

from engine.model.events.event_batch import Intake
from engine.model.pause import Pause, Scope, ScopeKind
from engine.model.runs.backfill import Backfill
from engine.model.runs.redrive import Redrive
from engine.state.messages.backfills import StartBackfill
from engine.state.messages.events import TakeEvents, TakenEvent
from engine.state.messages.pauses import PauseJobs
from engine.state.messages.redrives import StartRedrive
from engine.state.messages.resources import ApplyResources
from engine.state.messages.templates import PublishTemplate
from engine.state.messages.workers import RegisterWorker
from tests.engine.state.machine import draft


def event(team, number, trigger="orders", fits=0, **intake):
    taken = TakenEvent(0, ord(team) * 100 + number, f"evt_{team}{number}", "", "1", fits)
    intakes = (Intake(f"trigger/{team}/{trigger}", f"job_{team}", **intake),)
    return TakeEvents(intakes=intakes, events=(taken,))


def resource(team, number):
    return ApplyResources(save=(draft(f"other/{team}/{number}"),))


def pause(team, number):
    scope = Scope(ScopeKind.JOB, f"job_{team}") if number % 2 else Scope(ScopeKind.NAMESPACE, team)
    return PauseJobs(
        pause=Pause(id=f"{team}{number}", scope=scope, from_us=0, until_us=None, note="", by="ann")
    )


def backfill(team, number):
    fields = {"job_id": f"job_{team}", "spans": ((1, 2),), "total": 1, "next_us": 1}
    return StartBackfill(backfill=Backfill(id=f"{team}{number}", **fields))


def redrive(team, number):
    fields = {"runs": (("old", f"job_{team}"),), "total": 1, "every_us": 1}
    return StartRedrive(redrive=Redrive(id=f"{team}{number}", namespaces=(team,), **fields))


def template(team, number):
    return PublishTemplate(id=f"{team}/backup/{number}", version="1.0.0", text="")


def worker(team, number, name=""):
    fields = {"session": "s", "labels": (), "version": "", "places": 1, "others": False}
    return RegisterWorker(worker=name or f"{team}{number}", namespaces=tuple(team), **fields)


CASES = [
    ("WAITING_EVENT_RUNS", event, "20,000 runs wait to be started by events"),
    ("WAITING_EVENT_BYTES", event, "events of 64 MiB wait for their runs"),
    ("RESOURCES", resource, "there are 10,000 resources"),
    ("PAUSES", pause, "there are 1000 pauses"),
    ("BACKFILLS", backfill, "100 backfills are running"),
    ("REDRIVES", redrive, "20 redrives are running"),
    ("TEMPLATES", template, "there are 200 own templates"),
    ("WORKERS", worker, "there are 10,000 workers"),
]
