"""Import a crontab, the jobs of another scheduler or run history, and export jobs."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from functools import partial
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.layout import header, section
from app.console.widgets.upload import resolve_encoding
from app.features.imports.calls import export_jobs
from app.features.imports.detection import CRONTAB, HISTORY, detect_source
from app.features.imports.importers.crontab.origins import STDIN
from app.features.imports.importers.files import ImportFile
from pages.imports.chronos_yaml import chronos_documents, show_chronos_yaml
from pages.imports.history import import_history
from pages.imports.job_options import job_options
from pages.imports.preview import JobImport
from pages.imports.review import forget_import, review

if TYPE_CHECKING:
    from streamlit.runtime.uploaded_file_manager import UploadedFile

    from app.sdk.chronos_client import types

PAGE = Page("Import", ":material/move_to_inbox:", 3, "Jobs", hidden=True, needs="job:create")
SOURCE_PARAM: Final = "source"
EXPORT_FORMATS: Final = {
    "crontab": ("Download as a crontab", "chronos-jobs"),
    "kubernetes": ("Download as Kubernetes CronJobs", "cronjobs.yaml"),
}
EXAMPLE: Final = "30 2 * * *  curl -fsS https://example.org/backup"
_SOURCE: Final = "import_source"
_FILE: Final = "import_file"
_TEXT: Final = "import_text"
_SYSTEMS: Final = "_import_systems"


def render(console: Console) -> None:
    with header("Import", parent=("Jobs", lambda: console.go("jobs"))):
        _export(console)
    systems = _systems(console)
    titles = {name: system["title"] for name, system in systems.items()}
    if CRONTAB in titles:
        titles[CRONTAB] = "Crontab"
    if console.may("execution:create"):
        titles[HISTORY] = "Run history"
    source = _choose_source(titles)
    left, right = st.columns([3, 2], gap="large")
    with left, section("File", "the source is detected automatically", key="import_file"):
        file, text = _input(systems.get(source), titles)
        encoding = resolve_encoding(file) if file and source != HISTORY else ""
    if source == HISTORY:
        if file:
            import_history(console, file, right)
        return
    upload = ImportFile(file.name, file.getvalue()) if file else _pasted(text, source)
    content = upload.data.decode("utf-8-sig", "replace")
    # Chronos's own documents need no conversion, whichever source is selected.
    if documents := chronos_documents(content):
        with right:
            show_chronos_yaml(console, content, documents)
        return
    with right, section("Options", key="import_options"):
        options = job_options(console, systems[source])
    if upload.data.strip():
        review(console, JobImport(source, upload, encoding, options))
    elif file and not file.getvalue().strip():
        st.error("The file is empty. Export it again.", icon=":material/error:")


def _systems(console: Console) -> dict[str, types.ImportSystem]:
    """Return the schedulers that the user can import from, by name, with cron first."""
    if not console.may("job:create"):
        return {}
    if _SYSTEMS not in st.session_state:
        st.session_state[_SYSTEMS] = console.client.imports.list_systems()["systems"]
    systems = sorted(
        st.session_state[_SYSTEMS],
        key=lambda system: (system["system"] != CRONTAB, system["title"].lower()),
    )
    return {system["system"]: system for system in systems}


def _choose_source(titles: Mapping[str, str]) -> str:
    if st.session_state.get(_SOURCE) not in titles:
        linked = st.query_params.get(SOURCE_PARAM)
        st.session_state[_SOURCE] = linked if linked in titles else next(iter(titles))
    source = st.pills(
        "Source", [*titles], format_func=titles.__getitem__, required=True, key=_SOURCE
    )
    assert source is not None
    if st.query_params.get(SOURCE_PARAM, CRONTAB) != source:
        st.query_params[SOURCE_PARAM] = source
    return source


def _input(
    system: types.ImportSystem | None, sources: Collection[str]
) -> tuple[UploadedFile | None, str]:
    """Ask for the file or text to import. `system` is None for run history."""
    if system is None:
        st.caption(
            "Upload a CSV, Parquet or JSON file with one row per run: its job, its start time, "
            "its end time or duration, and its status."
        )
    else:
        st.caption("To create the file, run:")
        st.code("\n".join(system["export"]), language=None, wrap_lines=True)
    detect = partial(_on_new_input, sources)
    file = st.file_uploader("File", key=_FILE, label_visibility="collapsed", on_change=detect)
    if file or system is None:
        return file, ""
    text = st.text_area(
        "Or paste it",
        key=_TEXT,
        placeholder=EXAMPLE if system["system"] == CRONTAB else "",
        height=110,
        on_change=detect,
        persist_state="page",
    )
    return None, text


def _pasted(text: str, source: str) -> ImportFile:
    return ImportFile(STDIN if source == CRONTAB else "file", f"{text.rstrip()}\n".encode())


def _on_new_input(sources: Collection[str]) -> None:
    """Select the source that the new file or text comes from."""
    forget_import()
    state = st.session_state
    file = state.get(_FILE)
    name, data = (file.name, file.getvalue()) if file else _pasted(state.get(_TEXT, ""), "")
    if data.strip() and (source := detect_source(data, name, state[_SOURCE])) in sources:
        state[_SOURCE] = source


def _export(console: Console) -> None:
    """Offer the jobs for download in the formats of other schedulers."""
    with st.popover("Export", icon=":material/outbox:", key="export_jobs"):
        scope = "the selected namespace" if console.namespace else "all namespaces"
        st.caption(f"Exports the jobs of {scope}.")
        for form, (title, name) in EXPORT_FORMATS.items():
            st.download_button(
                title,
                partial(export_jobs, console.client, form, console.namespace or None),
                file_name=name,
                key=f"export_{form}",
            )
