"""The job page's Code tab: the files of a version, its locked packages and its commit."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import PurePosixPath
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console
from app.console.table import static_table
from app.console.widgets.downloads import DOWNLOAD_MB_MAX, collect_download
from app.console.widgets.format import plain
from app.console.widgets.layout import section
from engine.core.english import counted, file_size
from engine.files.media import is_text
from pages.files import previews
from pages.files.code_reference import describe_code
from pages.files.notebook import show_notebook
from pages.files.results import STYLE
from pages.jobs.shown_job import ShownJob

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

VERSION_PARAM: Final = "code_version"
"""The URL parameter that selects the code of an earlier version."""
VIEWED_BYTES_MAX: Final = 5_000_000
COLUMNS: Final = (3, 1.1)


def code_tab(console: Console, shown: ShownJob) -> None:
    """Show the code of the current version, or of the one in the URL."""
    job, wanted = shown.job, st.query_params.get(VERSION_PARAM, "")
    try:
        code = console.client.jobs.read_code(
            job["id"], version=int(wanted) if wanted.isdecimal() else None
        )
    except ApiError as error:
        if error.code != "NOT_FOUND":
            raise
        st.caption(plain(f"The code cannot be shown: {error.message}."))
        return
    _summary(console, job, code)
    files, packages = st.columns(COLUMNS, gap="medium")
    with files:
        _file_viewer(console, job, code)
    with packages:
        _packages(code)


def _summary(console: Console, job: types.Job, code: types.JobCode) -> None:
    size = sum(file["size_bytes"] for file in code["files"])
    facts = [f"version {code['version']}", counted(len(code["files"]), "file"), file_size(size)]
    with st.container(horizontal=True, vertical_alignment="center"):
        st.markdown(f"**{describe_code(code)}** &nbsp; :gray[{' · '.join(facts)}]", width="stretch")
        if code["version"] != job["version"]:
            console.link("Show the current code", "job", id=job["id"], job_tab="Code")
        if size < DOWNLOAD_MB_MAX * 1_000_000:
            archive = f"{job['name']}-{code['digest'][:12]}.tar"
            _download_button("Download all", _reader(console, job, code, ""), archive)


def _file_viewer(console: Console, job: types.Job, code: types.JobCode) -> None:
    sizes = {file["name"]: file["size_bytes"] for file in code["files"]}
    if not sizes:
        st.caption("The folder has no files.")
        return
    target = json.dumps(job.get("dispatch"), ensure_ascii=False)
    with st.container(horizontal=True, vertical_alignment="center"):
        name = st.selectbox(
            "File",
            sorted(sizes, key=lambda name: (name not in target, name)),  # what runs comes first
            key="code_file",
            bind="query-params",
            label_visibility="collapsed",
        )
        read = _reader(console, job, code, name)
        _download_button("Download", read, PurePosixPath(name).name)
    if sizes[name] > VIEWED_BYTES_MAX:
        st.caption(f"This file has {file_size(sizes[name])}, which is too large to show.")
    elif not is_text(content := read()):
        st.caption(f"This is a binary file of {file_size(sizes[name])}.")
    else:
        _show_source(name, content)


def _show_source(name: str, content: bytes) -> None:
    if previews.suffix_of(name) == ".ipynb":
        try:
            st.html(STYLE)
            with st.container(key="result_of_code"):
                show_notebook(content, name=name, key="code_notebook")
        except previews.UnreadableFileError as error:
            st.caption(plain(f"This file is shown as text, because {error}."))
        else:
            return
    text = previews.decode(content)
    st.code(text[: previews.TEXT_CHARS_MAX], previews.language_of(name), line_numbers=True)
    previews.note_if_shortened(text)


def _packages(code: types.JobCode) -> None:
    packages = code["packages"]
    with section("Packages", f"{len(packages):,} locked" if packages else "", key="packages"):
        if packages:
            static_table(
                {"Package": [*packages], "Version": [*packages.values()]},
                key="locked_packages",
                noun="package",
            )
        else:
            st.caption("The code declares no Python packages, so it uses those of the machine.")


def _reader(
    console: Console, job: types.Job, code: types.JobCode, name: str
) -> Callable[[], bytes]:
    """Return a function that reads a file of the code, or the whole archive if `name` is ""."""
    path, query = (
        f"/api/v1/jobs/{job['id']}/code/download",
        {"version": code["version"], "name": name},
    )
    return lambda: collect_download(console.client.download(path, query))


def _download_button(label: str, read: Callable[[], bytes], file_name: str) -> None:
    st.download_button(
        label,
        read,
        file_name,
        "application/octet-stream",
        key=f"code_{label}",
        on_click="ignore",
        icon=":material/download:",
        type="tertiary",
    )
