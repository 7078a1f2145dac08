"""The import wizard's last steps for jobs: the preview, the import button and the result."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.session import Console, show_failure
from app.console.table import Cell, badge, by_column, static_table
from app.console.widgets.button_keys import is_click_current
from app.console.widgets.format import manual_link, plain
from app.console.widgets.layout import section
from engine.core.english import counted
from pages.imports.job_options import NODE, JobOptions
from pages.imports.missing_connections import (
    PRESSED,
    SAVE_AND_IMPORT,
    SAVED_CONNECTION,
    add_button,
    show_problems,
)
from pages.imports.preview import (
    OUTCOMES,
    FieldChange,
    JobImport,
    changes_of,
    missing_connection,
    new_jobs,
    request_import,
    rows_of,
    updated_jobs,
)
from pages.jobs.prerequisites import missing_prerequisite

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

LISTED: Final = 12
"""The most job links that the result shows."""
_PREVIEW: Final = "_import_preview"
_RESULT: Final = "_import_result"
_IMPORT: Final = "import_now"
NOTES_MAX: Final = 200
NOTES_HEIGHT_PX: Final = 280


def review(console: Console, job_import: JobImport) -> None:
    """Show the preview of an import, or its result once it has been carried out."""
    state = st.session_state
    imported, result = state.get(_RESULT, (None, None))
    if imported == job_import:
        _show_result(console, job_import, result)
        return
    pressed = state.pop(PRESSED, "")
    state.pop(SAVED_CONNECTION, None)
    previewed, earlier = state.get(_PREVIEW, (None, None))
    # Jobs that the import would update may have been edited since the preview was made.
    if pressed or state.get(_IMPORT) or previewed != job_import:
        try:
            with st.spinner("Comparing schedules"):
                state[_PREVIEW] = (
                    job_import,
                    request_import(console, job_import, None, dry_run=True),
                )
        except (ApiError, Unreachable) as error:
            show_failure(error)
            return
    report: types.ImportReport = state[_PREVIEW][1]
    rows, changes = rows_of(report, console.zone), changes_of(report)
    # The form's button confirms only the preview that the user saw.
    is_confirmed = (
        pressed == SAVE_AND_IMPORT and earlier and _outcomes(earlier) == _outcomes(report)
    )
    counts = Counter(OUTCOMES[row["result"]][0] for row in rows)
    summary = " · ".join(f"{label}: {count}" for label, count in counts.items())
    with section("Preview", summary, key="import_preview"):
        starts = _actions(console, job_import.options, report, bool(is_confirmed))
        if is_click_current(starts, "import", _outcomes(report), changes) and (
            result := console.carry_out("import_jobs", partial(request_import, console, job_import))
        ):
            forget_import()
            state[_RESULT] = job_import, result
            st.rerun()
        _show_rows(rows)
        for remark in report["remarks"]:
            # The wizard has its own controls for what these remarks do with chronosctl.
            if not remark.startswith("before you import"):
                st.caption(f":material/info: {plain(remark)}")
    if changes:
        _show_changes(changes)


def forget_import() -> None:
    """Discard the last preview and result, which may be outdated when the file is given again."""
    st.session_state.pop(_PREVIEW, None)
    st.session_state.pop(_RESULT, None)


def _outcomes(report: types.ImportReport) -> list[str]:
    return [item["outcome"] for item in report["items"]]


def _actions(
    console: Console, options: JobOptions, report: types.ImportReport, is_confirmed: bool
) -> bool:
    """Show the import button and what blocks it, and return whether to import now."""
    missing = [*filter(None, [options.missing])]
    missing += map(missing_connection, report.get("missing_connections", ()))
    if missing:
        show_problems(console, missing)
    if options.incomplete:
        st.warning(options.incomplete, icon=":material/warning:")
    _warn_about_commands(console, options, report.get("command_jobs", 0))
    new, updated = len(new_jobs(report)), len(updated_jobs(report))
    is_ready = bool(new or updated) and not (missing or options.incomplete)
    # With nothing to do, the disabled button reads "Import 0 jobs".
    parts = [f"import {counted(new, 'job')}"] if new or not updated else []
    if updated:
        parts.append(f"update {counted(updated, 'job')}")
    with st.container(horizontal=True):
        if missing:
            add_button(console, missing)
        label = ", ".join(parts).capitalize()
        clicked = st.button(
            label, type="primary", icon=":material/check:", disabled=not is_ready, key=_IMPORT
        )
    return is_ready and (clicked or is_confirmed)


def _show_rows(rows: Sequence[Mapping[str, Any]]) -> None:
    has_files = len({row["file"] for row in rows} - {""}) > 1
    titles = [title for title in max(rows, key=len) if has_files or title != "file"]
    values: dict[str, Sequence[Cell]] = {
        title: [row.get(title) or (None if title == "line" else "") for row in rows]
        for title in titles
        if any(row.get(title) for row in rows)
    }
    values["result"] = [badge(*OUTCOMES[row["result"]]) for row in rows]
    static_table(values, key="import_items", noun="item", wrapped=("notes",))


def _warn_about_commands(console: Console, options: JobOptions, count: int) -> None:
    if not count or not (options.runner == NODE or options.host):
        return
    job = {"dispatch": {"type": "command", "command": {"labels": options.labels}}}
    if missing := missing_prerequisite(console, job):
        st.warning(
            f"**{counted(count, 'command job')} cannot run yet.** {missing.problem} "
            f"{manual_link(missing.topic)}\n\n{missing.instruction}",
            icon=":material/warning:",
        )
        st.code(missing.code, language=None, wrap_lines=True)


def _show_changes(changes: Sequence[FieldChange]) -> None:
    """Show the job fields that differ in the file, and which value will be used."""
    conflicts = sum(change.is_conflict for change in changes)
    summary = f"{counted(conflicts, 'conflict')}: the values changed in Chronos are kept"
    values = by_column(
        ["job", "field", "in Chronos", "in the file", "taken from"],
        [(*change[:-1], "Chronos" if change.is_conflict else "the file") for change in changes],
    )
    with section(
        "Changes since the last import", summary if conflicts else "", key="import_changes"
    ):
        static_table(
            values, key="import_fields", noun="change", wrapped=("in Chronos", "in the file")
        )


def _show_result(console: Console, job_import: JobImport, report: types.ImportReport) -> None:
    groups = {"imported": new_jobs(report), "updated": updated_jobs(report)}
    counts = [f"{counted(len(refs), 'job')} {verb}" for verb, refs in groups.items() if refs]
    text = f"{', '.join(counts) or 'Nothing was imported'}."
    if groups["imported"] and not job_import.options.enabled:
        text += " New jobs are disabled. Stop the originals, then enable the jobs here."
    with section("Result", key="import_result"):
        st.success(text, icon=":material/check:")
        with st.container(horizontal=True):
            for job in [*groups["imported"], *groups["updated"]][:LISTED]:
                console.link(plain(job), "job", id=job)
            console.link("All imported jobs", "jobs", jobs_tag=f"source:{job_import.source}")
        if refused := report["counts"]["refused"]:
            st.warning(
                f"{counted(refused, 'item')} could not be imported.", icon=":material/warning:"
            )
