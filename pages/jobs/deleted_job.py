"""The page of a deleted job: its versions, a link to its runs, and a button that restores it."""

from __future__ import annotations

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import plain, status_badge
from app.console.widgets.layout import header
from app.console.widgets.time_range import ALL_TIME
from app.console.widgets.versions import version_label
from app.formats.document import write_yaml
from pages.jobs.definition import portable_document


def deleted_job_page(console: Console, identity: str) -> None:
    """Show the history of a deleted job.

    Raises:
        ApiError: the history has no such job either.
    """
    versions = {
        version["version"]: version
        for version in console.client.jobs.list_versions(identity)["versions"]
    }
    last = versions[max(versions)]["config"]
    may_restore = console.may("job:create", last["namespace"])
    with header(last["name"], last["namespace"], parent=("Jobs", lambda: console.go("jobs"))):
        console.link("Show runs", "executions", executions_job=identity, since=ALL_TIME)
        is_copied = may_restore and st.button("Create a new job from this version")
        is_restored = may_restore and st.button("Restore", type="primary")
    if is_restored:
        console.submit(
            f"restore_{identity}",
            lambda key: console.client.jobs.restore(identity, idempotency_key=key),
            f"Restored {plain(last['name'])}",
        )
    st.markdown(
        f"{status_badge('deleted')} Restoring brings back the last version, with its history."
    )
    number = st.selectbox(
        "Version",
        list(versions),
        format_func=lambda number: version_label(versions[number], console.zone_of(last)),
        key=f"version_of_{identity}",
        width=480,
    )
    document = portable_document(versions[number]["config"])
    st.code(write_yaml(document), language="yaml", wrap_lines=True)
    if is_copied:
        console.go("editor", restore=identity, version=str(number))
