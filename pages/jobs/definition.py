"""Shows a job's definition and its target as short YAML, without default values."""

from __future__ import annotations

from collections.abc import Mapping
from functools import cache
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.compact_jobs import template_of
from app.client.documents import SET_BY_CHRONOS
from app.client.errors import ApiError
from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.layout import section
from app.console.widgets.schema_form import EMPTY_VALUES
from app.console.widgets.target import MAIN_TYPES
from app.formats.document import write_yaml
from engine.model.credentials.command_passwords import passwords_in_command
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.defaults import default_fields
from engine.model.jobs.document import default_document
from engine.model.jobs.hidden_commands import COMMAND_OPTIONS
from engine.model.jobs.job_document import omitted_defaults
from engine.model.jobs.written_fields import ALWAYS_SHOWN_FIELDS
from engine.model.validation.texts import texts_in

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

VIEW_KEY: Final = "definition_view"
EDITOR_PARAMS: Final = {"job_tab": "Definition", VIEW_KEY: "Editor"}
"""The URL parameters that open a workflow's editor on its page."""
TARGET_LINES_MAX: Final = 8
NODE_DEFAULT_FIELDS: Final = ("timeout", "missed_run_policy", "retry_policy", "timezone")
"""The fields whose defaults depend on a node's settings or its cluster."""


def protocol_of(job: Mapping[str, Any]) -> str:
    """Return the name of a job's target type."""
    dispatch = job.get("dispatch")
    return dispatch["type"] if dispatch else "http"


def read_job(console: Console, identity: str) -> types.Job | None:
    """Return a job, or None if it does not exist."""
    try:
        return console.client.jobs.read(identity)
    except ApiError as error:
        if error.code != "NOT_FOUND":
            raise
        return None


def find_job(console: Console, identity: str, param: str = "id") -> types.Job | None:
    """Read the job that a URL parameter names, or return None if it does not exist.

    A name in the URL is replaced with the ID, so that the page stays with this job even if another
    one takes its name.
    """
    job = read_job(console, identity)
    if job and identity != job["id"]:
        st.query_params[param] = job["id"]
    return job


def editable_fields(job: Mapping[str, Any]) -> dict[str, Any]:
    """Return a job's document without the fields that Chronos sets."""
    return {name: value for name, value in job.items() if name not in SET_BY_CHRONOS}


def portable_document(job: Mapping[str, Any]) -> dict[str, Any]:
    """Return a job's document without the values that are the default on every node."""
    defaults = {
        name: value for name, value in _defaults_of(job).items() if name not in NODE_DEFAULT_FIELDS
    }
    return _without_defaults(editable_fields(job), defaults)


def redacted_fields(document: Mapping[str, Any]) -> list[str]:
    """Return the paths of the fields in which `***` stands for a secret.

    Only these parts of a job, and its commands, are redacted.
    Other targets refer to their secrets by name.
    """
    paths = ("webhook.url", "webhook.headers.", "webhook.auth.", "dispatch.heartbeat.key")
    return [
        path
        for path, text in texts_in(document)
        if HIDDEN in text and (path.startswith(paths) or _is_command_with_password(path, text))
    ]


def _is_command_with_password(path: str, text: str) -> bool:
    return path.rpartition(".")[2] in COMMAND_OPTIONS and bool(passwords_in_command(text))


def show_definition(console: Console, job: types.Job) -> None:
    """Show a job as YAML. One from a template is first shown as a reference to that."""
    template = template_of(console.client, job)
    if template and not st.toggle("Show the generated job", key="job_whole", bind="query-params"):
        st.code(write_yaml(template["document"]), language="yaml", wrap_lines=True)
        return
    document = editable_fields(job)
    if not st.toggle("Show default values", key="job_defaults", bind="query-params"):
        document = _without_defaults(document, _defaults_of(job))
        if job.get("dispatch"):
            kind = protocol_of(job)
            document["dispatch"] = {"type": kind, kind: _target_options(console, job)}
    st.code(write_yaml(document), language="yaml", wrap_lines=True)


def target_section(console: Console, job: types.Job) -> None:
    """Show what each run of a job does."""
    kind = protocol_of(job)
    with section("Target", plain(MAIN_TYPES.get(kind, kind)), key="job_target"):
        if webhook := job.get("webhook"):
            st.code(f"{webhook['method']} {webhook['url']}", language=None, wrap_lines=True)
            if connection := webhook.get("connection"):
                st.caption(f"Uses the connection {plain(connection)}.")
        elif kind == "heartbeat":
            st.markdown("Chronos does not start this job. It expects a ping for each run.")
        else:
            options = _target_options(console, job)
            if kind == "command" and isinstance(options.get("run"), str):
                _excerpt(options.pop("run"), None)
            if options:
                _excerpt(write_yaml(options), "yaml")


def _excerpt(text: str, language: str | None) -> None:
    lines = text.splitlines()
    st.code("\n".join(lines[:TARGET_LINES_MAX]), language=language, wrap_lines=True)
    if len(lines) > TARGET_LINES_MAX:
        st.caption("The Definition tab shows the rest.")


def _target_options(console: Console, job: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options of a target other than HTTP that differ from the protocol's defaults."""
    kind = job["dispatch"]["type"]
    protocols = console.client.list_protocols()["protocols"] if kind != "report" else []
    defaults = {
        name: field.get("default", EMPTY_VALUES.get(field.get("type")))
        for protocol in protocols
        if protocol["name"] == kind
        for name, field in protocol["schema"]["properties"].items()
    }
    return _without_defaults(job["dispatch"].get(kind) or {}, defaults)


def _defaults_of(job: Mapping[str, Any]) -> dict[str, Any]:
    return _job_defaults() | default_fields(job)


@cache
def _job_defaults() -> dict[str, Any]:
    """Return the values that a job has for the fields that its document leaves out."""
    document = default_document() | omitted_defaults()
    document["webhook"] = {
        name: value for name, value in document["webhook"].items() if name != "url"
    }
    return {name: value for name, value in document.items() if name not in ALWAYS_SHOWN_FIELDS}


def _without_defaults(document: Mapping[str, Any], defaults: Mapping[str, Any]) -> dict[str, Any]:
    short = {}
    for name, value in document.items():
        default = defaults.get(name)
        if value != default:
            is_nested = isinstance(value, dict) and isinstance(default, dict)
            short[name] = _without_defaults(value, defaults[name]) if is_nested else value
    return short


def is_editor_open() -> bool:
    """Return whether a workflow's page shows its editor."""
    return all(st.query_params.get(name) == value for name, value in EDITOR_PARAMS.items())


def open_editor(console: Console, job: types.Job) -> None:
    """Switch to the editor for a job's whole definition."""
    if protocol_of(job) == "workflow":
        console.go("job", id=job["id"], **EDITOR_PARAMS)
    console.go("editor", id=job["id"])
