"""Imports scheduled GitHub Actions workflows as jobs that start them through the API."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import pairwise
from pathlib import PurePosixPath
from typing import Any, Final

from app.features.imports.importers.documents import parse_file
from app.features.imports.importers.files import ImportFile, files_with_suffix
from app.features.imports.importers.importer import (
    Importer,
    ImportOptions,
    SourceJob,
    convert_or_refuse,
    importers,
    refused_job,
)
from app.features.imports.importers.schedule_comparison import fires_of
from app.features.imports.importers.source_fields import SourceFields
from engine.core.clock import MINUTE_US
from engine.core.english import abridged_list
from engine.core.errors import InvalidDocument
from engine.timing.parse import parse_schedule

_TEXT_FIELDS: Final = ("name", "default")
_BRANCH: Final = "main"
_SUFFIXES: Final = (".yml", ".yaml")
_PLACES_NAMED: Final = 5
_INTERVAL_MINUTES_MIN: Final = 5
_FIRE_TIMES_CHECKED: Final = 300
"""More than the fire times of one day at the shortest interval."""
_EVENT: Final = re.compile(
    r"github\.event\.schedule|github\.event_name|GITHUB_EVENT_NAME", re.IGNORECASE
)
_OTHER_EVENT: Final = r"'(?!schedule'|workflow_dispatch')\w+'"
_OTHER_EVENT_TEST: Final = re.compile(
    rf"github\.event_name *[!=]= *{_OTHER_EVENT}|{_OTHER_EVENT} *[!=]= *github\.event_name",
    re.IGNORECASE,
)
"""Matches comparisons that have the same result for a scheduled and a dispatched run."""
_INPUT: Final = re.compile(r"(event\.)?inputs(?:\.|\[')([\w-]+)")


def _read(files: Sequence[ImportFile], options: ImportOptions) -> Iterator[SourceJob]:
    for file in files_with_suffix(files, *_SUFFIXES):
        for document in parse_file(file, options.encoding, _TEXT_FIELDS):
            if isinstance(document, dict) and "jobs" in document:
                name = PurePosixPath(file.name).name
                yield from convert_or_refuse(
                    name, partial(_convert_workflow, name, document, options)
                )


def _convert_workflow(
    file: str, document: dict[str, Any], options: ImportOptions
) -> Iterator[SourceJob]:
    """Yield one job for each schedule of a GitHub Actions workflow."""
    workflow = SourceFields(document)
    events = workflow.whole("on")
    if not isinstance(events, dict) or not events.get("schedule"):
        return
    workflow.ignore(
        *("jobs", "env", "defaults", "permissions", "concurrency", "run-name"),
        because="GitHub still runs the same file",
    )
    differs = (*_event_differences(document), *_address_differences(file, events, options.branch))
    for index, schedule in enumerate(events["schedule"]):
        name = f"{file} ({index + 1})" if index else file
        entry = SourceFields(schedule, f"on.schedule[{index}]")
        cron = str(entry.get("cron", ""))
        if "workflow_dispatch" not in events:
            hint = "add workflow_dispatch under on: in the workflow file, and import it again"
            yield refused_job(name, "can only be started by GitHub's own scheduler", hint, cron)
            continue
        call = {
            "connection": options.place.connection,
            "url": f"/actions/workflows/{file}/dispatches",
            "method": "POST",
            "headers": {"Accept": "application/vnd.github+json"},
            "body": json.dumps({"ref": options.branch or _BRANCH}),
        }
        yield SourceJob(
            name=name,
            schedule=cron,
            document={
                "name": PurePosixPath(file).stem,
                "description": str(workflow.get("name") or file),
                "schedule": cron,
                "timezone": str(entry.get("timezone") or "UTC"),
                "webhook": call,
                "concurrency": "allow",
                "missed_run_policy": "ignore",
            },
            differs=(*differs, *_frequency_differences(cron)),
            sources=(workflow, entry),
        )


def _event_differences(workflow: dict[str, Any]) -> Iterator[str]:
    """Yield how a run for a `workflow_dispatch` event differs from one for a `schedule` event."""
    texts = [pair for key in ("env", "jobs") for pair in _texts_in(workflow.get(key), key)]
    places = [path for path, text in texts if _EVENT.search(_OTHER_EVENT_TEST.sub("", text))]
    if places:
        yield (
            "sends a workflow_dispatch event instead of a schedule event, which these settings "
            f"depend on: {abridged_list(places, _PLACES_NAMED)}"
        )
    uses = {match.groups() for _, text in texts for match in _INPUT.finditer(text)}
    inputs = (workflow["on"].get("workflow_dispatch") or {}).get("inputs") or {}
    for name, declared in inputs.items():
        default = (declared or {}).get("default")
        if default is None and (declared or {}).get("required"):
            yield f"lacks the required input {name}: add it to the job's request body"
        # In the event's payload, even a default of false is a non-empty string.
        elif default not in (None, "") and (
            ("event.", name) in uses or ((None, name) in uses and not _is_false(declared))
        ):
            yield f"runs with the default of the input {name}, which is empty in a scheduled run"


def _is_false(declared: dict[str, Any]) -> bool:
    """Return whether an input's default counts as false in a condition, as an empty input does."""
    is_typed = declared.get("type") in ("boolean", "number")
    return is_typed and str(declared["default"]).lower() in ("false", "no", "off", "0")


def _frequency_differences(cron: str) -> Iterator[str]:
    """Yield a difference if a schedule fires more often than GitHub starts scheduled runs."""
    try:
        schedule = parse_schedule(cron)
    except InvalidDocument:
        return  # the report refuses the job
    times = fires_of(schedule)(0, _FIRE_TIMES_CHECKED)
    if any(second - first < _INTERVAL_MINUTES_MIN * MINUTE_US for first, second in pairwise(times)):
        yield (
            "starts at every scheduled time, whereas GitHub starts a scheduled workflow at most "
            f"every {_INTERVAL_MINUTES_MIN} minutes"
        )


def _address_differences(file: str, events: dict[str, Any], branch: str) -> Iterator[str]:
    """Yield the signs that the request names the wrong workflow file or branch."""
    if not file.endswith(_SUFFIXES):
        yield f"starts a workflow file named {file!r}: import the file under its real name"
    branches = {
        text
        for event in ("push", "pull_request")
        if isinstance(events.get(event), dict)
        for _, text in _texts_in(events[event].get("branches"), "")
    }
    if not branch and "master" in branches and _BRANCH not in branches:
        yield f"runs on the branch {_BRANCH}, but the workflow mentions master: set --branch"


def _texts_in(value: Any, path: str) -> Iterator[tuple[str, str]]:
    """Yield the path and content of each string in a value."""
    if isinstance(value, str):
        yield path, value
    elif isinstance(value, dict):
        for key, item in value.items():
            yield from _texts_in(item, f"{path}.{key}")
    elif isinstance(value, list):
        for index, item in enumerate(value):
            yield from _texts_in(item, f"{path}[{index}]")


importers.register("github-actions")(
    Importer(
        title="GitHub Actions",
        things="scheduled workflows",
        export=("tar -chf workflows.tar -C .github/workflows .",),
        read=_read,
        runs_by="connection",
        remarks=(
            "the connection must point to the repository: --url "
            "https://api.github.com/repos/OWNER/NAME --password prompts for a token with "
            "write access to Actions",
            (
                f"each job starts the workflow on the branch {_BRANCH}, unless --branch names "
                "another; after importing, remove schedule: from the workflow"
            ),
        ),
    )
)
