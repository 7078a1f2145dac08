"""The import wizard's last steps for jobs: the preview, the import button and the result."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from functools import partial
from textwrap import shorten
from typing import TYPE_CHECKING, Any, Final

import pandas as pd
import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.session import Console, show_failure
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
    SOURCE_NAME,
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
CELL_CHARS_MAX: Final = 50
SUBJECTS_CHARS_MAX: Final = 200
NOTES_VISIBLE: Final = 6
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
        _show_rows(rows, summary)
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


def _show_rows(rows: Sequence[Mapping[str, Any]], summary: str) -> None:
    has_files = len({row["file"] for row in rows} - {""}) > 1
    titles = [title for title in max(rows, key=len) if has_files or title != "file"]
    table = {
        title: [row.get(title) or (None if title == "line" else "") for row in rows]
        for title in titles
        if any(row.get(title) for row in rows)
    }
    labels, colors = zip(*OUTCOMES.values(), strict=True)
    st.dataframe(
        pd.DataFrame(table | {"result": [[OUTCOMES[row["result"]][0]] for row in rows]}),
        hide_index=True,
        key="import_items",
        row_height=36,
        placeholder="",
        alt=f"{counted(len(rows), 'item')} in the file: {summary}",
        column_config={
            "result": st.column_config.MultiselectColumn(width=150, options=labels, color=colors),
            "line": st.column_config.NumberColumn(width=50),
            "notes": st.column_config.TextColumn(width="large"),
        },
    )
    _show_long_notes(rows, has_files)


def _show_long_notes(rows: Sequence[Mapping[str, Any]], has_files: bool) -> None:
    """Repeat the notes that are too long for a table cell, which cuts them off."""

    def subject(row: Mapping[str, Any]) -> str:
        if not row["line"]:
            return str(row[SOURCE_NAME])
        return f"{row['file']}, line {row['line']}" if has_files else f"Line {row['line']}"

    subjects = defaultdict[str, list[str]](list)
    for row in rows:
        if len(row["notes"]) > CELL_CHARS_MAX:
            subjects[row["notes"]].append(subject(row))
    notes = [
        f"- **{plain(shorten('; '.join(names), SUBJECTS_CHARS_MAX))}:** {plain(note)}"
        for note, names in subjects.items()
    ]
    if notes:
        with st.container(height=NOTES_HEIGHT_PX if len(notes) > NOTES_VISIBLE else "content"):
            st.markdown("\n".join(notes[:NOTES_MAX]))
            if len(notes) > NOTES_MAX:
                st.caption("For the other notes, double-click their cells in the table.")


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
    table = pd.DataFrame(
        [(*change[:-1], "Chronos" if change.is_conflict else "the file") for change in changes],
        columns=["job", "field", "in Chronos", "in the file", "taken from"],
    )
    with section(
        "Changes since the last import", summary if conflicts else "", key="import_changes"
    ):
        st.dataframe(
            table,
            hide_index=True,
            key="import_fields",
            alt=f"{counted(len(changes), 'changed field')}, with {counted(conflicts, 'conflict')}",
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
