"""Imports Cronicle events that run scripts or send HTTP requests."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

from app.features.imports.importers.attempts import retry_policy_of, timeout_of, timeout_remarks
from app.features.imports.importers.body_patterns import body_matches
from app.features.imports.importers.content_type import content_type_differences
from app.features.imports.importers.documents import documents_of
from app.features.imports.importers.files import ImportFile
from app.features.imports.importers.importer import Importer, ImportOptions, SourceJob, importers
from app.features.imports.importers.oncalendar import (
    YEARS,
    CalendarEvent,
    CalendarEventError,
    timing_of,
)
from app.features.imports.importers.scripts import ENVIRONMENT_REMARK, environment_of, script_of
from app.features.imports.importers.source_fields import SourceFields
from app.features.imports.importers.unsupported import UnsupportedItem, convert_supported
from app.formats.document import parse_json
from engine.core import limits
from engine.model.credentials.references import escape
from engine.model.jobs.job import Document
from engine.timing.parse import MANUALLY

_TEXT_FIELDS: Final = ("id", "title", "notes", "category", "script", "data", "env.*")
_PAGE: Final = re.compile(r"global/(schedule|categories|plugins)/-?\d+ - (\{.*\})\s*")
"""Matches one page of a list in the output of `control.sh export`."""
_JOB_PROPERTY: Final = (
    r"(?:id|now|log|log_file|hostname|pid|params|source|source_event|username|time_start|timeout"
    r"|timezone|retries|target|nice_target|notes|(?:event|category|plugin)(?:_title)?"
    r"|algo|catch_up|chain(?:_error)?|command|detached|(?:cpu|memory)_(?:limit|sustain)|multiplex"
    r"|log_max_size|notify_(?:fail|success)|queue(?:_max)?|retry_delay|stagger|web_hook"
    r"|(?:escape_)?chain_(?:data|description|code))"
)
_PLACEHOLDER: Final = re.compile(rf"\[/?{_JOB_PROPERTY}(?:[/.][\w/.-]*)?\]")
_JOB_VARIABLE: Final = re.compile(
    rf"\b(JOB_{_JOB_PROPERTY.upper()}|(?:(?<=\$)|(?<=\$\{{))CRONICLE)\b(=?)"
)
_REQUEST_REMARK: Final = (
    "an HTTP request's timeout limits the whole response, not only the wait for its start"
)
_OFF: Final = (0, "0")
"""The values of a checkbox or limit that is not set. 0 also equals False."""


@dataclass(slots=True)
class _Export:
    """The events of an export, and their titles, categories and plugins by ID."""

    events: list[Document] = field(default_factory=list)
    titles: dict[str, str] = field(default_factory=dict)
    categories: dict[str, Document] = field(default_factory=dict)
    plugins: dict[str, Document] = field(default_factory=dict)


def _read(files: Sequence[ImportFile], options: ImportOptions) -> Iterator[SourceJob]:
    export = _Export()
    for kind, row in _rows(files, options.encoding):
        if kind == "categories":
            export.categories[str(row.get("id"))] = row
        elif kind == "plugins":
            export.plugins[str(row.get("id"))] = row
        elif row.get("title"):
            export.events.append(row)
            export.titles[str(row.get("id"))] = str(row["title"])
    for event in export.events:
        name = str(event.get("id") or event["title"])
        yield from convert_supported(name, partial(_convert_event, name, event, export, options))


def _rows(files: Sequence[ImportFile], encoding: str) -> Iterator[tuple[str, Document]]:
    """Yield the rows in a Cronicle export file or API response, each with its list's name."""
    for file in files:
        text = file.text(encoding)
        lines = map(_PAGE.fullmatch, text.split("\n"))
        pages = [(match[1], parse_json(match[2], file.name)) for match in lines if match]
        if not pages and not text.startswith("#"):
            pages = [("schedule", page) for page in documents_of([file], encoding, _TEXT_FIELDS)]
        for kind, page in pages:
            if isinstance(page, dict):
                rows = page.get("items") or page.get("rows")
                for row in rows if isinstance(rows, list) else [page]:
                    if isinstance(row, dict):
                        yield kind, row


def _convert_event(name: str, row: Document, export: _Export, options: ImportOptions) -> SourceJob:
    event = SourceFields(row)
    title, plugin_id = str(event["title"]), str(event.get("plugin"))
    category_id = str(event.get("category") or "general")
    category = SourceFields(export.categories.get(category_id, {}), "category")
    plugin = SourceFields(export.plugins.get(plugin_id, {}), "plugin")
    differs: list[str] = []
    notes: list[str] = []
    timeout_s = int(event.get("timeout") or 0)
    params = event.section("params")
    if plugin_id == "shellplug":
        work = _script(title, params, plugin, options, differs)
        work["timeout"] = timeout_of(timeout_s, limits.LONG_WAIT.maximum, differs)
    elif plugin_id == "urlplug":
        work = _request(title, params, timeout_s, differs)
        plugin.accept("command", "bin/url-plugin.js")
    else:
        raise UnsupportedItem(
            f"{title}: uses the plugin {plugin_id}, which cannot be imported",
            "save the event's work as a program on that server, and run it as a command",
        )
    retries, delay_s = int(event.get("retries") or 0), int(event.get("retry_delay") or 0)
    document = {
        "name": title,
        "description": f"{title}: {event.get('notes') or 'from Cronicle'}",
        **_timing(title, event, options),
        **work,
        "concurrency": _concurrency(event, differs),
        "missed_run_policy": "execute_all" if event.get("catch_up") else "ignore",
        "retry_policy": retry_policy_of(retries, delay_s, differs),
    }
    differs += _lost_settings(event, category, plugin, export)
    target = event.get("target")
    if event.get("multiplex"):
        differs.append(f"runs once, whereas Cronicle runs it on every server of {target}")
    elif target and target != "allgrp":
        notes.append(f"Cronicle runs it on the server or group {target}")
    if not category and category_id != "general":
        notes.append(f"the file lacks the category {category_id}: check its limits and recipients")
    switches = (event.get("enabled"), category.get("enabled", 1), plugin.get("enabled", 1))
    return SourceJob(
        name=name,
        schedule=json.dumps(row["timing"]) if isinstance(row.get("timing"), dict) else "",
        document=document,
        differs=tuple(differs),
        sources=(event, category, plugin),
        notes=tuple(notes),
        remarks=(
            *timeout_remarks(work),
            _REQUEST_REMARK if "webhook" in work else ENVIRONMENT_REMARK,
        ),
        is_off=not all(switches),
    )


def _lost_settings(
    event: SourceFields, category: SourceFields, plugin: SourceFields, export: _Export
) -> Iterator[str]:
    """Account for the settings that do not become job fields, and yield the differences."""
    for source in (event, category, plugin):
        source.ignore(
            *("id", "title", "created", "modified", "username", "api_key"),
            because="they identify the record and its author",
        )
    category.ignore("description", "color", because="they affect only the web UI")
    plugin.ignore("params", because="it defines the form; the event has the values")
    event.ignore("algo", "stagger", because="they choose among servers, and the job has one place")
    event.accept("detached", *_OFF)
    category.accept("max_children", *_OFF)
    for source in (event, category):
        source.ignore("cpu_sustain", "memory_sustain", because="their limits are reported if set")
        for limit in ("cpu_limit", "memory_limit", "log_max_size"):
            source.accept(limit, *_OFF)
    for key, ending in (("notify_success", "succeeded"), ("notify_fail", "failed")):
        inherited = category.get(key)
        if recipients := event.get(key) or inherited:
            yield f"sends no mail to {recipients} after it has {ending}: create an alert rule"
    for key, ending in (("chain", "succeeded"), ("chain_error", "failed")):
        if following := event.get(key):
            title = export.titles.get(str(following), following)
            yield f"no longer starts {title} after it has {ending}: add a trigger for that"


def _concurrency(event: SourceFields, differs: list[str]) -> str:
    limit, queues = int(event.get("max_children") or 0), event.get("queue")
    queue_max = int(event.get("queue_max") or 0)
    if limit > 1:
        differs.append(f"allows any number of runs at once, whereas Cronicle allows {limit}")
    if limit != 1:
        return "allow"
    if queues and queue_max != limits.QUEUED_RUNS.maximum:
        differs.append(
            f"queues up to {limits.QUEUED_RUNS.amount}, "
            f"whereas Cronicle queues {queue_max or 'any number'}"
        )
    return "queue" if queues else "forbid"


def _timing(title: str, event: SourceFields, options: ImportOptions) -> Document:
    timezone = str(event.get("timezone") or options.timezone)
    timing = event.get("timing")
    if not isinstance(timing, SourceFields):
        if timing:
            raise TypeError("timing is not a mapping")
        return {"schedule": MANUALLY, "timezone": timezone}
    try:
        return timing_of(_calendar(timing), timezone) | {"dst": "both"}
    except CalendarEventError as error:
        hint = "schedule only the days of the month, and check the day of the week in the script"
        raise UnsupportedItem(f"{title}: timing {error}", hint) from None


def _calendar(timing: SourceFields) -> CalendarEvent:
    """Convert a Cronicle timing to a calendar event.

    An omitted part means all values. All parts must match, as in systemd.
    """

    def named(part: str, low: int, high: int) -> frozenset[int]:
        return frozenset(map(int, timing.get(part) or range(low, high + 1)))

    return CalendarEvent(
        weekdays=frozenset((day - 1) % 7 for day in named("weekdays", 0, 6)),
        years=named("years", *YEARS),
        months=named("months", 1, 12),
        days=named("days", 1, 31),
        from_end=False,
        hours=named("hours", 0, 23),
        minutes=named("minutes", 0, 59),
        seconds=frozenset({0}),
    )


def _script(
    title: str,
    params: SourceFields,
    plugin: SourceFields,
    options: ImportOptions,
    differs: list[str],
) -> Document:
    """Convert the parameters of the Shell Script plugin to a job's target."""
    script = str(params.get("script") or "")
    variables = _JOB_VARIABLE.findall(script)
    assigned = {name for name, assignment in variables if assignment}
    if missing := [name for name, _ in variables if name not in assigned]:
        raise UnsupportedItem(
            f"{title}: uses the Cronicle variable {missing[0]}, which Chronos does not provide",
            "replace it with its value, or with a variable such as CHRONOS_EXECUTION_ID",
        )
    params.ignore("annotate", because="it only adds times to the log")
    if params.get("json"):
        differs.append(
            "succeeds whenever it exits with 0, whereas Cronicle also reads a result from JSON "
            "in its output"
        )
    plugin.accept("command", "bin/shell-plugin.js")
    user = str(plugin.get("uid") or "")
    if user and options.place.connection:
        differs.append(f"runs as the connection's user, whereas Cronicle runs it as {user}")
    env = {name: str(value) for name, value in (plugin.whole("env") or {}).items()}
    command_options: dict[str, Any] = script_of(script) | {
        "directory": str(plugin.get("cwd") or ""),
        "env": environment_of(env, options.secrets),
        "user": user,
    }
    return options.place.target(command_options.pop("run"), command_options)


def _request(title: str, params: SourceFields, timeout_s: int, differs: list[str]) -> Document:
    """Convert the parameters of the HTTP Request plugin to a job's request."""
    method = str(params.get("method") or "GET").upper()
    url, headers, data = (str(params.get(key) or "") for key in ("url", "headers", "data"))
    body = data if method == "POST" else ""
    if placeholder := _PLACEHOLDER.search(f"{url} {headers} {body}"):
        raise UnsupportedItem(
            f"{title}: uses the placeholder {placeholder[0]}, which Chronos does not fill in",
            "replace it with its value",
        )
    response_s = int(params.get("timeout") or 0)
    params.accept("idle_timeout", response_s, str(response_s), 30, "30")
    params.accept("connect_timeout", 10, "10")
    params.accept("ssl_cert_bypass", *_OFF)
    pairs = (line.partition(":") for line in headers.splitlines())
    webhook: Document = {
        "url": escape(url),
        "method": method,
        "headers": {name.strip(): escape(text.strip()) for name, _, text in pairs if text},
        "body": escape(body),
        "success_codes": ["200-399"],
        "follow_redirects": bool(params.get("follow")),
    }
    differs += content_type_differences(webhook, "Cronicle")
    return {
        "webhook": webhook,
        "timeout": timeout_of(
            min(filter(None, (timeout_s, response_s)), default=0),
            limits.CALL_TIMEOUT.maximum,
            differs,
        ),
        **_success_condition(params),
    }


def _success_condition(params: SourceFields) -> Document:
    conditions = [
        negation + body_matches(str(pattern), key)
        for key, negation in (("success_match", ""), ("error_match", "!"))
        if (pattern := params.get(key))
    ]
    return {"success_condition": " && ".join(conditions)} if conditions else {}


importers.register("cronicle")(
    Importer(
        title="Cronicle",
        things="events",
        export=("/opt/cronicle/bin/control.sh export cronicle.txt",),
        read=_read,
        runs_by="command",
    )
)
