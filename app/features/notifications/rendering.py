"""Renders the messages of incidents, for people and for programs."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Callable, Sequence
from functools import lru_cache
from threading import Semaphore
from typing import Final

import structlog
from msgspec import structs

from app.features.changes.wording import listed
from app.features.notifications.acknowledgement_links import acknowledgement_path
from app.features.notifications.alerts import job_in
from app.features.notifications.excerpts import one_line, printable
from app.features.notifications.grouping import job_name_of
from app.features.notifications.layout import Layout
from app.features.notifications.outstanding_work import OutstandingWork, outstanding_work
from app.features.notifications.routing import attaching_rules, runbooks, withheld_namespace
from app.features.notifications.rules import rules_of
from app.features.notifications.run_facts import RunFacts, read_run_facts
from app.features.notifications.schemas import IncidentSummary
from app.features.notifications.sending import Attachment, NotificationContent, console_page_url
from app.features.notifications.tracking import CAUSE_MAX
from app.features.tracing.wiring import trace_url
from app.node.api_services import create_services
from app.node.context import NodeContext
from engine.core.clock import rfc3339, to_datetime
from engine.core.ids import ExecutionId, Instant, JobId
from engine.model.incident import AlertKind, Incident, Message, NotificationReason
from engine.model.jobs.job import Document, Job
from engine.model.kinds.channel import GLOBAL_CHANNEL_NAMESPACE, SUBJECT_FIELD
from engine.model.workflows.workflow import workflow_id
from engine.state.job_graph import with_downstream
from engine.timing.local_days import wall_at
from engine.timing.zones import find_zone

JOBS_SHOWN: Final = 10
CAUSE_SHOWN: Final = 500
SUBJECT_MAX: Final = 200
READERS_MAX: Final = 2
"""How many messages read their runs at once, so that a burst does not delay the scheduler."""
VARIANTS_SHOWN: Final = 3
CHANGE_LABELS: Final = ("Changed", "Also changed")
TITLE_PREFIXES: Final = {
    NotificationReason.OPENED: "",
    NotificationReason.UPDATED: "More jobs affected: ",
    NotificationReason.REMINDER: "Still open: ",
    NotificationReason.ESCALATED: "Nobody answered: ",
    NotificationReason.RESOLVED: "Resolved: ",
}
log = structlog.get_logger(__name__)


def _facts_cache(node: NodeContext) -> Callable[[ExecutionId, Instant], RunFacts]:
    """Return a reader of a run's facts, which the channels and retries of a message share."""
    services, readers = node.get(create_services), Semaphore(READERS_MAX)
    cached = lru_cache(256)(lambda run, _made_us: asyncio.run(read_run_facts(services, run)))

    def read(run: ExecutionId, made_us: Instant) -> RunFacts:
        with readers:
            return cached(run, made_us)

    return read


class MessageRenderer:
    """Renders one message of an incident. It blocks while it reads the history."""

    def __init__(self, node: NodeContext, incident: Incident, message: Message):
        self._node, self._view, self._message = node, node.view, message
        self._incident = incident = _focused(incident, message)
        self._rules = rules_of(node.view)
        self._is_over = message.news is NotificationReason.RESOLVED
        self._is_success = incident.kind is AlertKind.SUCCEEDED
        self._names = self._job_names()
        self._withheld = withheld_namespace(
            node.view, incident, self._rules, message.channel, self._names
        )
        if self._withheld:
            self._incident = incident = _without_causes(incident)
        # The last message takes its subject from the same job as the first.
        first = self._is_over and incident.find_message(message.channel, NotificationReason.OPENED)
        subject = _focused(incident, first or message)
        run, self._cause = subject.execution_id, subject.cause
        # An incident of an earlier release may be about a run in another namespace.
        self._run = run = run if len(self._names) == len(incident.jobs) else ""
        self._facts, self._outstanding = RunFacts(), OutstandingWork()
        if run:
            self._facts = _optional(
                lambda: node.get(_facts_cache)(run, message.made_us), RunFacts()
            )
        if self._withheld:
            facts = self._facts
            self._facts = RunFacts(job=facts.job, date=facts.date, timezone=facts.timezone)
        self._dated_job = self._job_with_periods()
        if not self._facts.date and incident.kind in (AlertKind.MISSED, AlertKind.NOT_DONE):
            self._facts = self._facts._replace(date=self._latest_date())
        if self._is_over and (jobs := self._repairable_jobs()):
            self._outstanding = _optional(
                lambda: outstanding_work(node.history, node.view, jobs, incident),
                OutstandingWork(days=("unknown; see chronosctl run outstanding",)),
            )
        self._runbooks = runbooks(node.view, incident, self._rules, message)

    def render(self) -> NotificationContent:
        incident, message = self._incident, self._message
        lead, facts = printable(self._cause)[:CAUSE_SHOWN], self._facts
        if self._is_over and not self._is_success:
            # A recovery recalls the problem, but leaves out the failed run's log and figures.
            problem = incident.title if incident.kind is AlertKind.ALARM else lead
            lead = f"The problem was: {problem}"
            facts = RunFacts(date=facts.date if self._dated_job else "")
        if self._withheld:
            lead = (
                f"The details are left out, because they belong to the namespace {self._withheld}. "
                "To get them, add it to the namespaces of the alert rule."
            )
        answer = (
            acknowledgement_path(self._node.keyring, incident, message.channel)
            if incident.is_open
            else ""
        )
        rows = self._job_rows() | self._run_rows(facts) | self._time_rows()
        files, rows["Not attached"] = self._attachments()
        new_lines = facts.new_lines and f"(new since the last success)\n{facts.new_lines}"
        mail_to = incident.mail_output if isinstance(incident.mail_output, str) else ""
        layout = Layout(
            lead,
            rows=[(label, text) for label, text in rows.items() if text],
            links=[(label, url) for label, url in self._links(answer) if url],
            command=self._outstanding.command,
            output=facts.excerpt if mail_to else new_lines or facts.output,
        )
        prefix = "" if self._is_success else TITLE_PREFIXES[message.news]
        # Only Slack can send an acknowledgement back as a command.
        chats = self._view.resources("chat") if incident.is_open else ()
        has_slack = any(chat.body["service"] == "slack" for chat in chats)
        link = layout.links[0][1]
        return NotificationContent(
            id=message.id,
            thread=incident.id,
            news=message.news,
            title=prefix + self._subject(),
            text=layout.text(),
            html=layout.html(
                prefix + incident.title, is_good_news=self._is_over and not incident.mail_output
            ),
            link=link,
            document=self._document(facts, link),
            answer=answer,
            command=f"ack {incident.id}" if has_slack else "",
            output=layout.output,
            job_name="" if self._is_success else job_name_of(self._view, incident),
            recipients=tuple(mail_to.replace(",", " ").split()),
            links=tuple(url for _, url in layout.links),
            attachments=files,
        )

    def _attachments(self) -> tuple[tuple[Attachment, ...], str]:
        """Return the run's files that rules attach, and a text about those that are left out."""
        message, run = self._message, self._run
        is_repeated = message.news is NotificationReason.REMINDER
        if not run or is_repeated or (self._is_over and not self._is_success):
            return (), ""
        if not (rules := attaching_rules(self._view, self._incident, self._rules, message, run)):
            return (), ""
        from app.features.notifications.rule_attachments import attachments_of  # seldom needed

        found = _optional(lambda: attachments_of(self._node, rules, run, message.channel), None)
        return (found.files, found.left_out) if found else ((), "the files could not be read")

    def _subject(self) -> str:
        """Fill in the channel's subject. A message that lacks one of its fields keeps its title."""
        incident, facts = self._incident, self._facts
        channel = self._view.resource(self._message.channel)
        template = channel.body.get("subject", "") if channel else ""
        namespace, _, job = (facts.job or next(iter(self._names.values()), "")).rpartition("/")
        values = {
            "title": incident.title,
            "job": job,
            "namespace": namespace or incident.namespace,
            "host": facts.host,
            "target": facts.command or facts.url,
            "date": facts.date,
            "cause": self._cause,
        }
        if not template.strip() or not all(map(values.get, SUBJECT_FIELD.findall(template))):
            return incident.title
        return one_line(SUBJECT_FIELD.sub(lambda field: values[field[1]], template), SUBJECT_MAX)

    def _job_rows(self) -> dict[str, str]:
        incident, names, blocked = self._incident, self._names, self._blocked_jobs()
        # Once the incident is over, all of its jobs are listed together. Empty rows are not shown.
        recovered = [key for key in names if incident.recovered_us(key) and not self._is_over]
        failing = [key for key in names if key not in blocked and key not in recovered]
        joined = self._message.jobs if self._message.news is NotificationReason.UPDATED else ()
        hidden = incident.jobs_total - len(names)
        return {
            "Newly affected": _listed([names[key] for key in joined if key in names]),
            "Jobs": _listed([names[key] for key in failing], hidden),
            "Were blocked" if self._is_over else "Blocked": _listed(
                [name for key, name in blocked.items() if key not in recovered]
            ),
            "Also depend on it": _listed([] if self._is_over else self._dependents(failing)),
            "Other errors": "" if self._is_over else self._variants(failing),
            "Recovered": _listed([names[key] for key in recovered]),
        }

    def _variants(self, failing: Sequence[JobId]) -> str:
        """Return the errors of other jobs that differ in more than numbers, as in a file's name."""
        seen, variants = {re.sub(r"\d+", "", self._cause[:CAUSE_MAX])}, []
        for key in filter({*self._incident.root_jobs}.__contains__, failing):
            job = self._incident.affected.get(key)
            if job and job.cause and (text := re.sub(r"\d+", "", job.cause)) not in seen:
                seen.add(text)
                variants.append(f"{self._names[key]}: {one_line(job.cause)}")
        return "; ".join(variants[:VARIANTS_SHOWN] + ["…"] * (len(variants) > VARIANTS_SHOWN))

    def _dependents(self, failing: Sequence[JobId]) -> list[str]:
        """Return the jobs that may yet be blocked, which would cause no further message."""
        lost = {*self._repairable_jobs()}.intersection(map(workflow_id, failing))
        jobs = with_downstream(
            self._view,
            filter(None, map(self._view.job, lost)),
            lambda job: job.enabled and job.namespace == self._incident.namespace,
        )
        others = (job for job in jobs if job.id not in lost and job.id not in self._names)
        return sorted(f"{job.namespace}/{job.name}" for job in others)

    def _run_rows(self, facts: RunFacts) -> dict[str, str]:
        job = "" if self._is_over else facts.job or next(iter(self._names.values()), "")
        inputs = ", ".join(f"{name}={value}" for name, value in facts.inputs.items())
        return {
            "Details of": job if len(self._names) - len(self._blocked_jobs()) > 1 else "",
            "Step": facts.step if facts.entry is None else f"{facts.step}, entry {facts.entry}",
            "Sent from" if facts.url else "Host": facts.host,
            "User": facts.user,
            "Command": facts.command,
            "URL": facts.url,
            "For date": facts.date,
            "Inputs": one_line(inputs),
            **dict(zip(CHANGE_LABELS, facts.changes, strict=False)),
            "Unchanged": listed(facts.unchanged),
        }

    def _time_rows(self) -> dict[str, str]:
        incident, success_us = self._incident, 0
        if self._is_success:
            return {"Scheduled": self._local_time(incident.last_us)}
        missed_us = incident.first_us if incident.kind is AlertKind.MISSED else 0
        first_missed = self._local_time(missed_us or 0)
        if missed_us and incident.jobs_total == 1 and (day := self._date_of(missed_us)):
            first_missed += f" (for {day})"
        failing = self._names.keys() & incident.root_jobs
        # The last success of a fan-out would be that of another entry.
        if len(failing) == 1 and not self._is_over and self._facts.entry is None:
            read = self._node.replication.queries.last_successes
            success_us = _optional(lambda: max(read(failing).values(), default=0), 0)
        return {
            "Since": self._local_time(incident.opened_us),
            "First missed": first_missed,
            "Last success": self._local_time(success_us),
            "Resolved": self._local_time(incident.resolved_us),
            "Still to repair": _listed(self._outstanding.days),
        }

    def _job_with_periods(self) -> Job | None:
        """Return the message's first job that is not blocked, if it has `covers`."""
        key = next((key for key in self._names if not self._incident.is_blocked(key)), "")
        job = self._view.job(workflow_id(key))
        return job if job and job.spec.covers else None

    def _latest_date(self) -> str:
        """Return the date of the latest lost fire time, for a message that has no run."""
        affected = self._dated_job and self._incident.affected.get(self._dated_job.id)
        return self._date_of(affected.fire_us if affected else self._incident.last_us)

    def _date_of(self, fire_us: Instant) -> str:
        """Return the date of a fire time's work, or "" unless a scheduled job has `covers`."""
        job = self._dated_job
        if not (job and job.spec.has_schedule and fire_us):
            return ""
        return str(job.dates.date_of(fire_us, self._view.original_time(job, fire_us)))

    def _local_time(self, instant: Instant) -> str:
        """Format an instant in the time zone of the run or first job, or return "" for 0."""
        jobs = (self._view.job(workflow_id(key)) for key in self._names)
        zone = self._facts.timezone or next((job.spec.timezone for job in jobs if job), "UTC")
        wall = to_datetime(wall_at(find_zone(zone), instant))
        return f"{wall:%a %Y-%m-%d %H:%M} {zone}" if instant else ""

    def _links(self, answer: str) -> list[tuple[str, str]]:
        """Return the labels and URLs of the links, the main one first. Some URLs are empty."""
        incident, run, config = self._incident, self._run, self._node.config
        console, api = config.notifications.console_url, config.notifications.api_url.rstrip("/")
        rest = f"{api or config.server.http.url()}/api/v1"
        # Without a console's address, the links lead to the REST API.
        run_url = console_page_url(console, "execution", id=run) or f"{rest}/executions/{run}"
        if self._is_success:
            return [("Run", run_url)]
        page = console_page_url(console, "notifications", incident=incident.id)
        links = [("Incident", page or f"{rest}/incidents/{incident.id}")]
        if not self._is_over:
            has_trace = run and incident.kind is AlertKind.FAILED
            links += [
                ("Run", run and run_url),
                *(("Runbook", url) for url in self._runbooks),
                ("Trace", trace_url(self._node, run) if has_trace else ""),
                ("Acknowledge", api + answer if api and answer else ""),
            ]
        if incident.kind is AlertKind.FINDING:
            anomaly = incident.identity.subject
            links.append(("Anomaly", console_page_url(console, "anomalies", finding=anomaly)))
        # After a recovery, a repair is offered only if some work is still missing.
        if self._outstanding.command if self._is_over else self._repairable_jobs():
            links.append(("Repair", console_page_url(console, "notifications", repair=incident.id)))
        return links

    def _document(self, facts: RunFacts, link: str) -> Document:
        incident, run = self._incident, facts._asdict()
        del run["excerpt"]
        shared = {
            "message_id": self._message.id,
            "link": link,
            "output": run.pop("output"),
            "run": run if facts.job else None,
        }
        if self._is_success:
            return shared | {
                "event": "run.printed" if incident.mail_output else "run.succeeded",
                "title": incident.title,
                "job": incident.job_name,
                "execution_id": incident.execution_id,
                "scheduled_time": rfc3339(incident.last_us),
            }
        return {
            **incident_document(incident, [*self._names.values()][:JOBS_SHOWN]),
            **shared,
            "event": f"incident.{self._message.news}",
            "blocked_jobs": [*self._blocked_jobs().values()][:JOBS_SHOWN],
            "runbooks": self._runbooks,
            "outstanding_days": self._outstanding.days,
            "repair_command": self._outstanding.command,
        }

    def _job_names(self) -> dict[JobId, str]:
        """Return the names of the incident's jobs, starting with those in the message.

        If the jobs are in several namespaces, a channel gets only those of its own.
        """
        incident, message = self._incident, self._message
        namespace = message.channel.split("/")[1]
        jobs = {key: job_in(self._view, incident, key) for key in (*message.jobs, *incident.jobs)}
        if (
            len({job.namespace for job in jobs.values() if job}) > 1
            and namespace != GLOBAL_CHANNEL_NAMESPACE
        ):
            jobs = {key: job for key, job in jobs.items() if job and job.namespace == namespace}
        return {key: f"{job.namespace}/{job.name}" if job else key for key, job in jobs.items()}

    def _blocked_jobs(self) -> dict[JobId, str]:
        return {key: name for key, name in self._names.items() if self._incident.is_blocked(key)}

    def _repairable_jobs(self) -> Sequence[JobId]:
        """Return the jobs whose work the incident may have lost. A step's is its workflow's."""
        if not self._incident.is_repairable:
            return ()
        jobs = (
            job.id
            for key, name in self._names.items()
            if (job := self._view.job(workflow_id(key)))
            and name.startswith(f"{job.namespace}/")  # it may have moved to another team
            and not job.spec.runs_elsewhere
        )
        return [*dict.fromkeys(jobs)]


def _focused(incident: Incident, message: Message) -> Incident:
    """Return a multi-job incident with the cause and run of a message's first failing job."""
    roots = incident.root_jobs
    job = next(
        (incident.affected.get(key) for key in (*message.jobs, *roots) if key in roots), None
    )
    if not (message.jobs and job and job.cause) or incident.jobs_total == 1:
        return incident
    return structs.replace(incident, cause=job.cause, execution_id=job.execution_id)


def _without_causes(incident: Incident) -> Incident:
    affected = {key: structs.replace(job, cause="") for key, job in incident.affected.items()}
    return structs.replace(incident, cause="", affected=affected)


def _listed(names: Sequence[str], hidden: int = 0) -> str:
    omitted = len(names[JOBS_SHOWN:]) + hidden
    return ", ".join(names[:JOBS_SHOWN]) + (f" and {omitted} more" if omitted > 0 else "")


def _optional[T](query: Callable[[], T], default: T) -> T:
    """Run a history query, whose failure must not block a notification."""
    try:
        return query()
    except Exception as error:
        log.warning("notification sent without history details", error=str(error))
        return default


def incident_document(incident: Incident, jobs: list[str]) -> IncidentSummary:
    """Return the public JSON form of an incident, with the names of its first jobs."""
    return {
        "id": incident.id,
        "kind": incident.kind,
        "state": incident.state,
        "title": incident.title,
        "cause": incident.cause,
        "jobs": jobs,
        "jobs_total": incident.jobs_total,
        "execution_id": incident.execution_id,
        "opened_at": rfc3339(incident.opened_us),
        "last_at": rfc3339(incident.last_us),
        "acknowledged_at": rfc3339(incident.acknowledged_us or None),
        "resolved_at": rfc3339(incident.resolved_us or None),
        "by": incident.by,
        "note": incident.note,
    }
