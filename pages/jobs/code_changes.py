"""Shows how the files and packages of an earlier version of a job differ from the newest."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console
from app.console.table import static_table
from app.console.widgets.format import plain
from app.console.widgets.layout import section
from engine.core.english import counted
from pages.files import previews

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

FILES_PER_PAGE: Final = 20
EXPANDED_MAX: Final = 5
"""With more changed files than this, each diff starts closed."""


def code_changes(console: Console, earlier: types.JobVersion, newest: types.JobVersion) -> None:
    """Show the differences in the code of two versions, if there are any."""
    if digest_of(earlier) == digest_of(newest):
        return
    numbers = f"from version {earlier['version']} to {newest['version']}"
    with section("Code changes", numbers, key="code_changes"):
        try:
            changes = console.client.jobs.read_code_changes(
                newest["job_id"], from_version=earlier["version"], to_version=newest["version"]
            )
        except ApiError as error:
            if error.code != "NOT_FOUND":
                raise
            st.caption(plain(f"The code cannot be compared: {error.message}."))
            return
        files, packages = changes["files"], changes["packages"]
        st.caption(f"{counted(len(files), 'file')} and {counted(len(packages), 'package')} differ.")
        _files(files, f"changes_{earlier['version']}_{newest['version']}")
        if packages:
            static_table(
                {
                    "Package": [package["name"] for package in packages],
                    f"Version {earlier['version']}": [p["before"] or "–" for p in packages],
                    f"Version {newest['version']}": [p["after"] or "–" for p in packages],
                },
                key="changed_packages",
                noun="package",
            )


def digest_of(version: types.JobVersion) -> str:
    """Return the hash of a version's code, or "" if it has none."""
    return str((version["config"].get("code") or {}).get("digest", ""))


def _files(files: list[types.FileChange], key: str) -> None:
    pages = -(-len(files) // FILES_PER_PAGE)
    page = st.pagination(pages, key=key) if pages > 1 else 1
    for file in files[(page - 1) * FILES_PER_PAGE : page * FILES_PER_PAGE]:
        label = f"{plain(file['name'])} &nbsp; :gray[{file['change']}]"
        with st.expander(label, expanded=len(files) <= EXPANDED_MAX, type="compact"):
            st.code(file["diff"][: previews.TEXT_CHARS_MAX], language="diff")
            if len(file["diff"]) > previews.TEXT_CHARS_MAX:
                st.caption("This is only the beginning. `chronosctl job code --diff` prints all.")
