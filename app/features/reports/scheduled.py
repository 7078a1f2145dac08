"""Generates the report of a job's run, and sends it to the job's channel."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import Final

import msgspec

from analytics.reports.chart_values import with_highlights
from analytics.reports.document import Report
from analytics.reports.parameters import ReportParameters
from analytics.reports.wording import file_name, plain_text
from app.auth.scoped.services import ServiceScopes
from app.features.notifications.attachments import Attachments
from app.features.notifications.sending import (
    Attachment,
    NotificationContent,
    Undelivered,
    console_page_url,
)
from app.features.notifications.wiring import sender
from app.features.reports.definitions import Definition, default_period, find_definition
from app.features.reports.generation import ReportGenerator
from app.features.reports.reporter import Reporter
from app.node.api_services import create_services
from app.node.context import NodeContext
from app.node.keyring import Keyring, KeyringError
from app.node.services import Services
from engine.core.clock import rfc3339
from engine.core.errors import ChronosError, InvalidDocument
from engine.core.ids import Instant
from engine.dispatch.dispatcher import Request
from engine.guard.access import Access, Grant
from engine.guard.namespace_set import EVERYWHERE, NamespaceSet
from engine.guard.need import Need
from engine.history.queries.run_files import RunFile
from engine.history.storage.schema import AUDIT, RESOURCE_VERSIONS
from engine.model.incident import NotificationReason
from engine.model.jobs.job import Job, ReportOrder
from engine.model.references import report_channel_keys

PERMISSIONS: Final = ("execution:read", "job:read")
SUMMARY_MAX: Final = 500
"""Maximum summary length, which keeps a record within the response size that is stored."""
ROWS_IN_MESSAGE: Final = 10
SUMMARY_LABEL: Final = "report summary"


class ReportRecord(msgspec.Struct, frozen=True, kw_only=True):
    """The stored response of a run that generated a report.

    If the viewers of the job may not all read the namespace in `scope` ("" for all namespaces),
    `summary` is empty, and `sealed_summary` holds it in encrypted form.
    """

    kind: str
    asked: ReportParameters
    title: str
    summary: str
    sent_to: str = ""
    scope: str = ""
    sealed_summary: str = ""


def record_of(response: str) -> ReportRecord | None:
    """Parse a run's response as a report record, or return None if it is not one."""
    try:
        return msgspec.json.decode(response, type=ReportRecord)
    except msgspec.DecodeError, UnicodeError:
        return None


def summary_for(services: Services, record: ReportRecord) -> str:
    """Return a record's summary, or "" if the caller may not read what the report covers."""
    needs = (Need(permission, record.scope) for permission in PERMISSIONS)
    if record.sealed_summary and all(map(services.access.permits, needs)):
        with suppress(KeyringError):
            return services.context.keyring.open(record.sealed_summary, SUMMARY_LABEL)
    return record.summary


def parameters_of(
    order: ReportOrder, zone: str, fire_us: Instant, definition: Definition | None = None
) -> ReportParameters:
    """Return the period and the filters of a job's report for a fire time."""
    form = order.format if order.channel else "json"
    since_us, until_us = default_period(
        definition, form, fire_us, order.period or order.span_us, zone
    )
    return ReportParameters(
        since_us=since_us,
        until_us=until_us,
        zone=zone,
        namespace=order.namespace or None,
        job=order.job or None,
        tags=tuple((key, value or None) for key, value in order.tags.items()),
        slo=order.slo,
    )


def run_report_job(
    node: NodeContext, reporter: Reporter, request: Request, started_us: Instant
) -> tuple[str, str]:
    """Generate and send a run's report. Return the response to store, and a warning or "".

    Raises:
        ChronosError: the report cannot be generated, or was not delivered.
    """
    job, order = request.job, request.job.spec.report
    assert order is not None

    def seconds_left() -> float:
        return max(0.0, (started_us + job.spec.timeout_us - node.clock.now_us()) / 1e6)

    definition = find_definition(node.view, order.kind)
    if definition:
        _check_editors(node, definition, order.scope)
    channel = _find_channel(node, job, order) if order.channel else ""
    parameters = parameters_of(order, job.spec.timezone, request.execution.scheduled_us, definition)
    parameters = msgspec.structs.replace(parameters, upto=node.view.applied_index)
    # All viewers of the job's namespace read the run's summary and error, which may quote any row.
    is_shareable = order.scope == job.namespace or node.config.auth.type == "none"
    namespaces = NamespaceSet(frozenset({order.scope})) if order.scope else EVERYWHERE
    services = ServiceScopes(node.get(create_services)).scoped_to(
        Access([Grant(PERMISSIONS, namespaces)])
    )
    generator = ReportGenerator(
        services, parameters, order.format, seconds_left(), (AUDIT.name, RESOURCE_VERSIONS.name)
    )
    try:
        report = generator.generate(order.kind, definition)
    except InvalidDocument as error:
        if is_shareable or all(problem.field != "sql" for problem in error.problems):
            raise
        raise ChronosError(f"a query failed; generate {order.kind} on demand to see why") from None
    if missing := generator.files.missing:
        why = " ".join(missing) if is_shareable else f"Generate {order.kind} on demand to see why."
        raise ChronosError(f"the report would have to leave out a file. {why}")
    is_sent = bool(channel) and (generator.has_rows or not order.only_if_rows)
    warning = generator.warning
    if warning and channel and not is_sent:  # the failed tile might have had rows
        raise ChronosError(f"{warning} Generate {order.kind} on demand to see why.")
    if is_sent:
        rendered = reporter.draw(namespaces, report, order.format, seconds_max=seconds_left())
        file = Attachment(
            file_name(order.kind, parameters.until_us, rendered.suffix),
            rendered.media,
            rendered.data,
            is_mail_only=True,
        )
        message = _message(node, request, report, file)
        message = _with_files(node, channel, message, generator.files.not_shown)
        try:
            node.get(sender).send_to_channel(channel, message)
        except Undelivered as error:
            if not (error.is_partial and error.is_final):
                raise
            warning = f"{warning} {error}".strip()
    summary = report.summary[:SUMMARY_MAX]
    record = ReportRecord(
        kind=order.kind,
        asked=parameters,
        title=report.title[:100],
        summary=summary if is_shareable else "",
        sent_to=channel.partition("/")[2] if is_sent else "",
        scope=order.scope,
        sealed_summary="" if is_shareable else _seal(node.keyring, summary),
    )
    return msgspec.json.encode(record).decode(), warning


def _seal(keyring: Keyring, summary: str) -> str:
    """Encrypt a summary. A missing key does not fail a report, which may have been sent by now."""
    asyncio.run(keyring.ensure_key())
    try:
        return keyring.seal(summary, SUMMARY_LABEL)
    except KeyringError:
        return ""


def _check_editors(node: NodeContext, definition: Definition, scope: str) -> None:
    """Refuse to run SQL over runs that its author may not read."""
    for resource in definition.resources:
        needs = (Need(permission, scope) for permission in PERMISSIONS)
        if resource.namespace != scope and not node.owners.permits(resource.updated_by, needs):
            raise ChronosError(
                f"{resource.key} was last edited by {resource.updated_by}, who may not read "
                f"{scope or 'all namespaces'}: limit the report to {resource.namespace}, or let a "
                "user who may read them edit it"
            )


def _find_channel(node: NodeContext, job: Job, order: ReportOrder) -> str:
    """Return the key of a job's channel. A team's channel only receives that team's runs."""
    keys = report_channel_keys(job.spec)
    if key := next(filter(node.view.resource, keys), None):
        return key
    namespaces = (key.split("/")[1] for key in keys)
    raise Undelivered(
        f"there is no channel {order.channel} in {' or '.join(namespaces)}; "
        "a team's channel only receives reports that are limited to that namespace",
        is_final=True,
    )


def _with_files(
    node: NodeContext, channel: str, message: NotificationContent, files: list[RunFile]
) -> NotificationContent:
    """Attach to an email the pinned files that its report does not show."""
    resource = node.view.resource(channel)
    if not (files and resource and resource.body.get("where", "").startswith(("smtp:", "smtps:"))):
        return message
    attachments = Attachments(node)
    for found in files:
        attachments.add(found)
    note = f"\n\nNot attached: {attachments.left_out}" if attachments.left_out else ""
    return message._replace(
        text=message.text + note, attachments=message.attachments + attachments.files
    )


def _message(
    node: NodeContext, request: Request, report: Report, file: Attachment
) -> NotificationContent:
    run, job = request.execution, request.job
    link = console_page_url(
        node.config.notifications.console_url,
        "reports",
        reports_tab="Scheduled",
        report_written=run.id,
    )
    excerpt = with_highlights(report).excerpt(ROWS_IN_MESSAGE)
    document = {
        "event": "report",
        "message_id": run.id,
        "title": report.title,
        "job": f"{job.namespace}/{job.name}",
        "execution_id": run.id,
        "scheduled_time": rfc3339(run.scheduled_us),
        "link": link,
        "report": msgspec.to_builtins(excerpt),
    }
    is_alert = bool(job.spec.report and job.spec.report.only_if_rows)
    # A message of type RESOLVED does not page anyone.
    return NotificationContent(
        id=run.id,
        thread=run.id,
        news=NotificationReason.OPENED if is_alert else NotificationReason.RESOLVED,
        title=report.title,
        text=f"{plain_text(excerpt)}\n\n{link}".rstrip(),
        link=link,
        document=document,
        links=(link,),
        attachments=(file,),
    )
