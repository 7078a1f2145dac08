"""A scenario in which jobs fail and the notifier plans its messages."""

from __future__ import annotations

import threading
from typing import Any

from msgspec import structs

from app.features.notifications.alerts import Alert
from app.features.notifications.collector import AlertCollector
from app.features.notifications.conditions import ongoing_alerts
from app.features.notifications.planning import GROUP_WAIT_US, plan
from app.features.notifications.rules import rules_of
from engine.core.alarms import Alarm
from engine.model.incident import Incident
from engine.model.kinds import KINDS
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Trigger
from engine.model.runs.report import AttemptReport
from engine.state.messages.cluster import ClaimLeadership
from engine.state.messages.executions import (
    Begin,
    Fire,
    RecordExecutions,
    Skip,
    StartExecutions,
    TriggerJob,
)
from engine.state.messages.incidents import RecordIncidents
from engine.state.messages.resources import ApplyResources, Draft
from engine.state.view import View
from tests.kit.jobs import DAY, SECOND, Log, new_job

HOUR = 3600 * SECOND


class NotifierScenario:
    """In-memory log with jobs, on which notifier rounds can be run."""

    def __init__(self, *jobs: str, **fields: Any):
        self.log = Log()
        self.log.now = 20 * DAY
        self.log.ok(ClaimLeadership(node="n1", nonce="n"))
        once = {"retry_policy": {"max_attempts": 1}} | fields
        self.log.with_jobs(*(new_job(name, next_us=30 * DAY, **once) for name in jobs))
        self.view = View(self.log.state, threading.Lock())
        self.heard, self.number = AlertCollector(self.view), 0
        self.history: Any = object()  # no deadline of these scenarios needs to read it
        self.alarms: list[Alarm] = []
        self.tallies: dict[str, tuple[int, int]] = {}
        self.foreseen: list[Alert] | None = []
        self.spent: list[Alert] | None = []
        self.define("channel", "ops")

    def define(self, kind: str, name: str, place: str = "default", **document: Any) -> None:
        if kind == "channel":
            document |= {"address": "https://chat.example/hook"}
        written = KINDS[kind].read({"name": name, **document})
        refs = written.refs if kind == "rota" else ()
        draft = Draft(kind=kind, namespace=place, name=name, body=written.body, refs=refs)
        self.log.ok(ApplyResources(save=(draft,)))

    def run(
        self, name: str, code: int = 200, trigger: Trigger = Trigger.MANUAL, **fields: Any
    ) -> None:
        log, key = self.log, f"exe_{self.log.index}"
        log.now += SECOND
        log.ok(TriggerJob(job_id=f"job_{name}", execution_id=key, trigger=trigger))
        execution = log.state.executions[key]
        if not execution.attempt_started_us:
            begin = Begin(key, execution.attempt)
            log.ok(StartExecutions(epoch=log.state.epoch, begins=(begin,)))
        outcome = AttemptOutcome.SUCCESS if code == 200 else AttemptOutcome.FAILED
        result = AttemptResult(
            execution_id=key,
            attempt=1,
            outcome=outcome,
            started_us=log.now,
            finished_us=log.now,
            status_code=code,
            error="" if code == 200 else f"HTTP {code}",
        )
        result = structs.replace(result, **fields)
        self.heard.on_committed(log.do(RecordExecutions(results=(result,))))

    def round(self, later: int = 0) -> list[tuple[str, str]]:
        """Advance time, run a notifier round, and return (channel, reason) per new message."""
        self.log.now += later
        now, rules = self.log.now, rules_of(self.view)
        self.number, alerts = self.heard.after(self.number, now)
        forecasts_and_budgets = self.foreseen, self.spent
        alerts += ongoing_alerts(
            self.view,
            rules,
            lambda: self.alarms,
            self.tallies,
            now,
            *forecasts_and_budgets,
            history=self.history,
        )
        before = {m.id for incident in self.view.incidents() for m in incident.messages}
        incidents = tuple(plan(self.view, rules, alerts, now))
        self.log.ok(RecordIncidents(epoch=self.log.state.epoch, incidents=incidents))
        new = [
            m for incident in self.view.incidents() for m in incident.messages if m.id not in before
        ]
        return [(message.channel.rpartition("/")[2], message.news.value) for message in new]

    @property
    def incident(self) -> Incident:
        return self.view.incidents()[-1]


OPENED, RESOLVED = [("ops", "opened")], [("ops", "resolved")]
MINUTE = 60 * SECOND
UPDATED, REMINDER = [("ops", "updated")], [("ops", "reminder")]
STEP = {"type": "http", "config": {"url": "http://127.0.0.1:9/"}}


def settle(story):
    """Run enough notifier rounds to open or resolve an incident; return the messages."""
    return story.round() + story.round(GROUP_WAIT_US) + story.round()


def open_titles(story):
    return [incident.title for incident in story.view.incidents() if incident.is_open]


def deliver(story):
    """Mark all messages as delivered."""
    done = {"due_us": None, "delivered_us": story.log.now}
    messages = tuple(structs.replace(message, **done) for message in story.incident.messages)
    incident = structs.replace(story.incident, messages=messages)
    story.log.ok(RecordIncidents(epoch=story.log.state.epoch, incidents=(incident,)))


def tick(story, name, interval=10 * SECOND, skip=""):
    """Advance to a job's next fire time, and fire or skip it."""
    log, job = story.log, story.view.job(f"job_{name}")
    due = story.view.next_us(job.id)
    log.live(due - log.now)
    if skip:
        decided = {"skips": (Skip(job.id, job.generation, due, due, 1, due + interval, skip),)}
    else:
        decided = {"fires": (Fire(job.id, job.generation, due, due + interval),)}
    story.heard.on_committed(log.do(StartExecutions(epoch=log.state.epoch, **decided)))


COMMAND = {"webhook": None, "dispatch": {"type": "command", "command": {"run": "load"}}}


def fail(story, name, line):
    story.run(name, 0, error="exit status 1", report=AttemptReport(cause_line=line))
