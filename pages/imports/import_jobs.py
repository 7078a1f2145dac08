"""Console page that compares another scheduler's exported jobs and imports them."""

from __future__ import annotations

import json
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import pandas as pd
import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.page import Page
from app.console.session import Console, show_failure
from app.console.widgets.format import counted
from app.console.widgets.layout import card, empty_state, header
from app.console.widgets.upload import resolve_encoding
from app.features.imports.calls import export_jobs, import_jobs
from app.features.imports.importers.files import BYTES_MAX

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


PAGE = Page(
    "Import jobs",
    ":material/move_to_inbox:",
    4,
    "Jobs",
    needs="job:create",
    keywords="kubernetes cronjob systemd timer airflow dag eventbridge dkron rundeck cronicle "
    "github actions cloud scheduler move migrate",
)
OUTCOME_BADGES: Final = {
    "equal": ("the same", "green"),
    "differs": ("differs", "orange"),
    "refused": ("not carried over", "red"),
    "known": ("already imported", "gray"),
    "changed": ("changed in the source", "blue"),
    "conflict": ("changed on both sides", "violet"),
    "gone": ("deleted in the source", "yellow"),
}
RUNNERS: Final = {"host": "a host's worker", "here": "the node", "connection": "SSH"}
FORMS: Final = {
    "crontab": ("As a crontab", "chronos-jobs"),
    "kubernetes": ("As Kubernetes CronJobs", "cronjobs.yaml"),
}
_REPORT: Final = "imported_report"


def render(console: Console) -> None:
    with header(
        "Import jobs", "import from other schedulers; nothing is created until you confirm"
    ):
        console.link("Import a crontab", "import_crontab")
        _export_jobs(console)
    systems = {
        system["system"]: system for system in console.client.imports.list_systems()["systems"]
    }
    chosen = st.pills(
        "From",
        list(systems),
        format_func=lambda name: systems[name]["title"],
        key="import_system",
        bind="query-params",
    )
    if chosen is None:
        empty_state(
            "No scheduler chosen",
            "Choose your current scheduler to see how to export its jobs.",
            key="import_system",
        )
        return
    system = systems[chosen]
    left, right = st.columns([2, 1])
    with left, card(system["title"], f"export its {system['things']} with", key="import_file"):
        st.code("\n".join(system["export"]), language=None, wrap_lines=True)
        file = st.file_uploader(
            "The file, or a tar of a folder",
            key=f"import_file_{chosen}",
            max_upload_size=BYTES_MAX >> 20,
        )
        text = st.text_area(
            "Or paste it", key=f"import_text_{chosen}", height=100, disabled=bool(file)
        )
    with right, card("Job options", key="import_options"):
        options = _options(console, system)
    if file is not None:
        options |= {"name": file.name, "encoding": resolve_encoding(file)}
    elif not text.strip():
        return
    data = file.getvalue() if file else f"{text.rstrip()}\n".encode()
    report = _report(console, chosen, data, options)
    if report is not None:
        _show(report)
        _show_changes(report["items"])
        _create(console, chosen, data, options, report)


def _export_jobs(console: Console) -> None:
    """Offer the jobs for download in the formats of other schedulers."""
    with st.popover("Export jobs", icon=":material/outbox:", key="export_jobs"):
        namespace = st.text_input("Namespace", key="export_namespace", placeholder="all").strip()
        for form, (title, name) in FORMS.items():
            st.download_button(
                title,
                partial(export_jobs, console.client, form, namespace or None),
                file_name=name,
                key=f"export_{form}",
            )


def _options(console: Console, system: types.ImportSystem) -> dict[str, Any]:
    """Ask for the import settings that the exported file does not specify."""
    options: dict[str, Any] = {
        "namespace": st.text_input(
            "Namespace", console.default_namespace_for("job:create"), key="import_jobs_namespace"
        ),
        "timezone": st.text_input(
            "Time zone",
            "UTC",
            key="import_jobs_zone",
            help="The time zone of schedules that do not specify one.",
        ),
    }
    if system["runs_by"] == "connection":
        options["connection"] = _connection(console, "https:")
    if system["runs_by"] == "command":
        runner = st.segmented_control(
            "Commands are run by",
            list(RUNNERS),
            format_func=RUNNERS.__getitem__,
            key="import_runner",
        )
        if runner == "host":
            options["host"] = st.text_input("Host", key="import_host", placeholder="db1").strip()
        elif runner == "here":
            options["here"] = True
        elif runner == "connection":
            options["connection"] = _connection(console, "ssh:")
    options["enabled"] = st.toggle(
        "Enable jobs",
        key="import_jobs_enabled",
        help="Enable the jobs immediately. Otherwise they are created disabled.",
    )
    options["overwrite"] = st.toggle(
        "Overwrite edits",
        key="import_overwrite",
        help=(
            "Use the file's value for a field that was changed both in the other scheduler "
            "and in Chronos since the last import. Otherwise the value in Chronos is kept."
        ),
    )
    return options


def _connection(console: Console, scheme: str) -> str:
    connections = [
        f"{connection['namespace']}/{connection['name']}"
        for connection in console.client.connections.list()
        if connection["url"].startswith(scheme)
    ]
    if not connections:
        st.caption(f"There is no connection to an {scheme}// server yet.")
        console.link("New connection", "resources", new="connection")
        return ""
    return st.selectbox("Connection", connections, index=None, key="import_connection") or ""


def _report(
    console: Console, system: str, data: bytes, options: dict[str, Any]
) -> types.ImportReport | None:
    """Return the dry-run report of an import, cached for each file and set of options."""
    cache_key = (system, data, options)
    if st.session_state.get(_REPORT, (None,))[0] != cache_key:
        try:
            with st.spinner("Comparing fire times"):
                preview = import_jobs(console.client, system, data, options | {"dry_run": True})
        except (ApiError, Unreachable) as error:
            show_failure(error)
            return None
        st.session_state[_REPORT] = (cache_key, preview)
    report: types.ImportReport = st.session_state[_REPORT][1]
    return report


def _show(report: types.ImportReport) -> None:
    items, counts = report["items"], report["counts"]
    summary = " · ".join(
        f"{OUTCOME_BADGES[name][0]}: {count}" for name, count in counts.items() if count
    )
    table = pd.DataFrame(
        {
            "there": [item["name"] for item in items],
            "schedule": [item["schedule"] for item in items],
            "is": [[OUTCOME_BADGES[item["outcome"]][0]] for item in items],
            "job": [item["job"] for item in items],
            "why": [
                " · ".join(
                    filter(None, [*item["differs"], item["reason"], item["hint"], *item["notes"]])
                )
                for item in items
            ],
            "next in Chronos": [", ".join(item["next"]) for item in items],
            "next in the source": [", ".join(item["next_there"]) for item in items],
        }
    )
    with card("Import preview", summary, key="import_report"):
        for remark in report["remarks"]:
            st.caption(f":material/info: {remark}")
        st.dataframe(
            table,
            hide_index=True,
            key="import_items",
            row_height=36,
            alt=f"{counted(len(items), 'item')} in the export: {summary}",
            column_config={
                "is": st.column_config.MultiselectColumn(
                    width=130,
                    options=[label for label, _ in OUTCOME_BADGES.values()],
                    color=[color for _, color in OUTCOME_BADGES.values()],
                ),
                "why": st.column_config.TextColumn(width="large"),
            },
        )


def _show_changes(items: list[types.ImportedThing]) -> None:
    """Show the job fields that differ in the file, and which value will be used."""
    rows = [
        (item["job"], change["field"], _text(change["here"]), _text(change["there"]), outcome)
        for item in items
        for outcome, changes in (("there", item["changes"]), ("here", item["conflicts"]))
        for change in changes
    ]
    if not rows:
        return
    conflicts = sum(row[-1] == "here" for row in rows)
    summary = (
        f"{counted(conflicts, 'conflict')}: the values changed in Chronos are kept"
        if conflicts
        else ""
    )
    table = pd.DataFrame(rows, columns=["job", "field", "here", "there", "taken from"])
    with card("Changes since the last import", summary, key="import_changes"):
        st.dataframe(
            table,
            hide_index=True,
            key="import_fields",
            alt=f"{counted(len(rows), 'field')} that changed; {summary or 'no conflicts'}",
        )


def _text(value: Any) -> str:
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)


def _create(
    console: Console, system: str, data: bytes, options: dict[str, Any], report: types.ImportReport
) -> None:
    new = report["counts"]["equal"] + report["counts"]["differs"]
    edited = sum(bool(item["changes"]) for item in report["items"])
    parts = [("create", new)] * bool(new or not edited) + [("update", edited)] * bool(edited)
    label = ", ".join(f"{verb} {counted(count, 'job')}" for verb, count in parts).capitalize()
    if not st.button(label, type="primary", icon=":material/check:", disabled=not new + edited):
        return
    is_off = new and not options["enabled"]
    then = (
        " The new jobs are disabled. Stop them in the old scheduler, then enable them here."
        if is_off
        else ""
    )
    summary = ", ".join(f"{counted(count, 'job')} {verb}d" for verb, count in parts)
    done = console.carry_out(
        "import_jobs",
        lambda key: import_jobs(console.client, system, data, options, key),
        f"{summary}.{then}",
    )
    if done is not None:
        st.session_state.pop(_REPORT, None)
        console.go("jobs", jobs_tag=f"source:{system}")
