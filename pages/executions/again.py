"""Console page that reruns a run with a modified request, and previews the differences."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.errors import ApiError
from app.client.run_summary import is_call, takes_change
from app.console.page import Page
from app.console.session import Console, show_error
from app.console.widgets.button_keys import subject_key
from app.console.widgets.differences import differences_table
from app.console.widgets.format import plain
from app.console.widgets.layout import empty_state, header, section
from app.console.widgets.options import OptionsDraft, options_form
from app.console.widgets.schema_form import EMPTY_VALUES, pairs_text
from app.console.widgets.target import METHODS
from app.features.executions.replay_requests import replay_request
from engine.model.runs.public_request import HTTP_LIKE_OPTIONS, SERVER_OPTIONS
from pages.executions.rerun import rerun_button

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Run with changes", ":material/replay:", 11, "Runs", hidden=True)
EXAMPLE: Final = "Content-Type: application/json"


def render(console: Console) -> None:
    identity = st.query_params.get("id", "")
    if not identity:
        empty_state("No run chosen", "Open a run and press Run with changes.", key="again")
        console.link("All runs", "executions")
        return
    original = console.client.executions.read(identity)
    if not takes_change(original):
        empty_state(
            "A report run cannot be modified",
            "Edit the report's job, or run it again unchanged.",
            key="again",
        )
        return
    job = console.client.jobs.read(original["job_id"])
    protocol = _protocol(console, job)
    if is_call(original) is not (protocol is None):
        text = "Run it again with the job's current definition, or edit the job."
        empty_state("The job now uses a different protocol than this run", text, key="again")
        return
    with header(f"Run {job['name']} with changes", f"based on run {identity}"):
        if st.button("Open run", icon=":material/receipt_long:", key="open_execution"):
            console.go("execution", id=identity)
    unchanged = console.client.jobs.replay_execution(job["id"], identity, dry_run=True)
    current: Mapping[str, Any] = unchanged["request"] or {}
    usual = {**current, "timeout": job["timeout"]}
    # A form that outlived an edit of the job would send the old values as changes.
    target = job.get("webhook"), job.get("dispatch"), job["timeout"]
    form = f"{identity}_{hash(str(target))}"
    left, right = st.columns([3, 2])
    with (
        left,
        section(
            "Request", "from the job's current definition, which is not changed", key="again_form"
        ),
    ):
        if protocol:
            requested = _options(console, form, usual, job, protocol)
        else:
            requested = _form(form, usual)
    change = _changed_options(requested, usual, protocol) if protocol else _change(requested, usual)
    with right, section("Differences", "from the original request", key="again_differences"):
        if change is None:
            return
        _preview_and_run(console, job, original, change)


def _protocol(console: Console, job: types.Job) -> types.ProtocolOfJobs | None:
    """Return the node's description of a job's protocol, or None for an HTTP job."""
    dispatch = job.get("dispatch")
    kind = dispatch and dispatch["type"]
    protocols = console.client.list_protocols()["protocols"] if kind else ()
    return next((protocol for protocol in protocols if protocol["name"] == kind), None)


def _options(
    console: Console,
    form: str,
    usual: Mapping[str, Any],
    job: types.Job,
    protocol: types.ProtocolOfJobs,
) -> dict[str, Any]:
    """Show a form for a non-HTTP protocol's options, filled with what the job sends."""
    timeout = st.text_input("Timeout", usual["timeout"], key=f"again_timeout_{form}", width=110)
    typed = OptionsDraft(f"again_{form}", _sent_options(usual, protocol))
    requested = options_form(console, protocol, typed, job["namespace"], SERVER_OPTIONS)
    return {**requested, "timeout": timeout.strip()}


def _sent_options(request: Mapping[str, Any], protocol: types.ProtocolOfJobs) -> dict[str, Any]:
    """Extract a protocol's options from a recorded request."""
    options = {**request, **(request.get("options") or {})}
    fields = protocol["schema"]["properties"]
    return {
        name: value
        for name, value in options.items()
        if name in fields and name not in SERVER_OPTIONS
    }


def _changed_options(
    requested: Mapping[str, Any], usual: Mapping[str, Any], protocol: types.ProtocolOfJobs
) -> dict[str, Any]:
    """Return the requested options that differ from those of the job."""
    sent = {**_sent_options(usual, protocol), "timeout": usual["timeout"]}
    changed = {}
    for name in dict.fromkeys([*requested, *sent]):
        field = protocol["schema"]["properties"].get(name, {})
        default = field.get("default", EMPTY_VALUES.get(field.get("type")))
        value = requested.get(name, default)
        if value is not None and value != sent.get(name, default):
            changed[name] = value
    top_level = {
        name: changed.pop(name) for name in (*HTTP_LIKE_OPTIONS, "timeout") if name in changed
    }
    return top_level | ({"options": changed} if changed else {})


def _form(form: str, usual: Mapping[str, Any]) -> dict[str, Any]:
    """Show a form for an HTTP request, filled with what the job sends. Headers are raw text."""
    method = usual.get("method") or "GET"
    with st.container(horizontal=True, vertical_alignment="bottom"):
        chosen = st.selectbox(
            "Method", METHODS, METHODS.index(method), key=f"again_method_{form}", width=120
        )
        url = st.text_input("URL", usual.get("url", ""), key=f"again_url_{form}")
        timeout = st.text_input("Timeout", usual["timeout"], key=f"again_timeout_{form}", width=110)
    headers = st.text_area(
        "Headers, one per line",
        pairs_text(usual.get("headers") or {}),
        key=f"again_headers_{form}",
        placeholder=EXAMPLE,
        height=110,
    )
    body = st.text_area("Body", usual.get("body", ""), key=f"again_body_{form}", height=220)
    st.caption("`***` is a redacted secret. Leave it unchanged to use the stored value.")
    return {
        "url": url.strip(),
        "method": chosen,
        "headers": headers,
        "body": body,
        "timeout": timeout.strip(),
    }


def _change(requested: Mapping[str, Any], usual: Mapping[str, Any]) -> dict[str, Any] | None:
    """Return the request fields that differ from the job's.

    If a header line is malformed, show an error and return None.
    """
    headers = {}
    for line in filter(str.strip, str(requested["headers"]).splitlines()):
        name, colon, value = line.partition(":")
        if not colon:
            st.error(f"**{plain(line)}** has no colon. Write `{EXAMPLE}`.", icon=":material/error:")
            return None
        headers[name.strip()] = value.strip()
    request = {**requested, "headers": headers}
    return {name: value for name, value in request.items() if value != usual[name]}


def _preview_and_run(
    console: Console, job: types.Job, run: types.ExecutionDetail, change: dict[str, Any]
) -> None:
    job_id, identity, request = job["id"], run["id"], replay_request(change or None)
    try:
        preview = console.client.jobs.replay_execution(job_id, identity, request, dry_run=True)
    except ApiError as error:
        show_error(error)
        return
    if preview["differences"]:
        differences_table(preview["differences"])
    else:
        st.caption("No differences: the same request is sent again.")
    label = "Run with this change" if preview["differences"] else "Run again"
    button_key = subject_key("again_run", identity, job["version"])
    rerun_button(console, run, request or {}, label, button_key)
