"""The import wizard's last steps for jobs: the preview, the import button and the result."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from typing import Final

import pandas as pd
import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.session import Console, show_failure
from app.console.widgets.button_keys import is_click_current
from app.console.widgets.format import manual_link, plain
from app.console.widgets.layout import card
from app.console.widgets.upload import show_file_problems
from engine.core.english import counted
from engine.core.errors import InvalidDocument
from pages.imports.crontab_preview import forget_existing_jobs
from pages.imports.job_options import NODE, JobOptions
from pages.imports.missing_resources import (
    PRESSED,
    SAVE_AND_IMPORT,
    SAVED_CONNECTION,
    add_button,
    show_problems,
)
from pages.imports.preview import OUTCOMES, FieldChange, ImportResult, JobImport, Preview
from pages.jobs.prerequisites import missing_prerequisite

LISTED: Final = 12
"""The most job links, and the most errors, that the result shows."""
_PREVIEW: Final = "_import_preview"
_RESULT: Final = "_import_result"
_IMPORT: Final = "import_now"
CELL_CHARS_MAX: Final = 50
NOTES_VISIBLE: Final = 6
NOTES_MAX: Final = 200
NOTES_HEIGHT_PX: Final = 280


def review(
    console: Console, job_import: JobImport, make_preview: Callable[[Console, JobImport], Preview]
) -> None:
    """Show the preview of an import, or its result once it has been carried out."""
    state = st.session_state
    imported, result = state.get(_RESULT, (None, None))
    if imported == job_import:
        _show_result(console, job_import, result)
        if not result.errors:
            return
    pressed = state.pop(PRESSED, "")
    state.pop(SAVED_CONNECTION, None)
    previewed, earlier = state.get(_PREVIEW, (None, None))
    # Jobs that the import would update may have been edited since the preview was made.
    if pressed or state.get(_IMPORT) or previewed != job_import:
        try:
            state[_PREVIEW] = job_import, make_preview(console, job_import)
        except InvalidDocument as error:
            show_file_problems(error)
            return
        except (ApiError, Unreachable) as error:
            show_failure(error)
            return
    preview: Preview = state[_PREVIEW][1]
    # The form's button confirms only the preview that the user saw.
    is_confirmed = pressed == SAVE_AND_IMPORT and earlier and earlier.outcomes == preview.outcomes
    counts = Counter(OUTCOMES[outcome][0] for outcome in preview.outcomes)
    summary = " · ".join(f"{label}: {count}" for label, count in counts.items())
    with card("Preview", summary, key="import_preview"):
        starts = _actions(console, job_import.options, preview, bool(is_confirmed))
        starts = is_click_current(starts, "import", preview.outcomes, preview.changes)
        if starts and (result := preview.run()):
            forget_import()
            state[_RESULT] = job_import, result
            st.rerun()
        _show_items(preview, summary)
    if preview.changes:
        _show_changes(preview.changes)


def forget_import() -> None:
    """Discard the last preview and result, which may be outdated when the file is given again."""
    forget_existing_jobs()
    st.session_state.pop(_PREVIEW, None)
    st.session_state.pop(_RESULT, None)


def _actions(console: Console, options: JobOptions, preview: Preview, is_confirmed: bool) -> bool:
    """Show the import button and what blocks it, and return whether to import now."""
    missing = [*filter(None, [options.missing]), *preview.missing]
    if missing:
        show_problems(console, missing)
    if options.incomplete:
        st.warning(options.incomplete, icon=":material/warning:")
    _warn_about_commands(console, options, preview.command_jobs)
    is_ready = bool(preview.new or preview.updated) and not (missing or options.incomplete)
    parts = [f"import {counted(preview.new, 'job')}"] if preview.new or not preview.updated else []
    if preview.updated:
        parts.append(f"update {counted(preview.updated, 'job')}")
    with st.container(horizontal=True):
        if missing:
            add_button(console, missing)
        label = ", ".join(parts).capitalize()
        clicked = st.button(
            label, type="primary", icon=":material/check:", disabled=not is_ready, key=_IMPORT
        )
    return is_ready and (clicked or is_confirmed)


def _show_items(preview: Preview, summary: str) -> None:
    table = {
        "result": [[OUTCOMES[outcome][0]] for outcome in preview.outcomes],
        **{title: cells for title, cells in preview.columns.items() if any(cells)},
    }
    labels, colors = zip(*OUTCOMES.values(), strict=True)
    st.dataframe(
        pd.DataFrame(table),
        hide_index=True,
        key="import_items",
        row_height=36,
        alt=f"{counted(len(preview.outcomes), 'item')} in the file: {summary}",
        column_config={
            "result": st.column_config.MultiselectColumn(width=150, options=labels, color=colors),
            "line": st.column_config.NumberColumn(width=50),
            "notes": st.column_config.TextColumn(width="large"),
        },
    )
    _show_long_notes(preview.columns)
    for remark in preview.remarks:
        st.caption(f":material/info: {plain(remark)}")


def _show_long_notes(columns: Mapping[str, Sequence[object]]) -> None:
    """Repeat the notes that are too long for a table cell, which cuts them off."""
    if "line" in columns:
        subjects = [f"Line {number}" for number in columns["line"]]
    else:
        subjects = [str(name) for name in columns["name in the source"]]
    notes = [
        f"- **{plain(subject)}:** {plain(note)}"
        for subject, note in zip(subjects, map(str, columns["notes"]), strict=True)
        if len(note) > CELL_CHARS_MAX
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
    with card("Changes since the last import", summary if conflicts else "", key="import_changes"):
        st.dataframe(
            table,
            hide_index=True,
            key="import_fields",
            alt=f"{counted(len(changes), 'changed field')}, with {counted(conflicts, 'conflict')}",
        )


def _show_result(console: Console, job_import: JobImport, result: ImportResult) -> None:
    groups = {"imported": result.created, "updated": result.updated}
    jobs = [*result.created, *result.updated]
    with card("Result", key="import_result"):
        if jobs:
            counts = [
                f"{counted(len(refs), 'job')} {verb}" for verb, refs in groups.items() if refs
            ]
            text = f"{', '.join(counts)}."
            if result.created and not job_import.options.enabled:
                text += " New jobs are disabled. Stop the originals, then enable the jobs here."
            st.success(text, icon=":material/check:")
            with st.container(horizontal=True):
                for job in jobs[:LISTED]:
                    console.link(plain(job), "job", id=job)
                console.link("All imported jobs", "jobs", jobs_tag=f"source:{job_import.source}")
        for error in result.errors[:LISTED]:
            st.error(plain(error), icon=":material/error:")
        if len(result.errors) > LISTED:
            st.caption(f"{len(result.errors) - LISTED:,} more lines were not imported.")
