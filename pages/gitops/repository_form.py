"""Form for a new Git repository, which can preview the first sync before it is saved."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

import streamlit as st

from app.client.errors import ApiError
from app.console.widgets.references import reference_choices
from app.console.widgets.resource_form import ResourceForm, ref_of
from pages.gitops.plan_view import show_plan

SAVE, TEST = "Save and sync", "Test connection"
LOCAL_PATH: Final = (
    "is a local path. Git sync reads only from Git servers, so push the repository to one and "
    "enter its HTTPS or SSH clone URL"
)
_LOCAL: Final = re.compile(r"[/.~]|file:|[A-Za-z]:\\")
_SSH: Final = re.compile(r"ssh://(?:[^/@]+@)?([^/]+)/(.*)|[\w.-]+@([\w.-]+):/?(.*)")
_SERVER: Final = re.compile(r"(https?|ssh)://([^/@:]+)(?::\d+)?(?=/)")
_TESTED: Final = "_repository_test"
"""Session state key for the document that was last tested successfully, and its plan."""


def repository_form(form: ResourceForm) -> None:
    is_catalogue = st.query_params.get("catalogue") == "true"  # the marketplace has led here
    if is_catalogue:
        st.caption("Only the repository's templates are used. Nothing runs until you install one.")
    url = _standard_url(form.typed("url"))
    servers = _servers(form)
    _show_fields(form, url, servers, is_catalogue=is_catalogue)
    document = _document(form, url, servers)
    pressed = form.submit_button(SAVE, TEST)
    if pressed == SAVE:
        form.close(form.save(document))
    if pressed == TEST:
        _test(form, document)
    tested, plan = st.session_state.get(_TESTED, (None, None))
    if tested == (form.draft.identity, document):
        if plan["errors"]:
            st.warning("Connected, but the sync would fail.", icon=":material/warning:")
        else:
            st.success("Connected. Nothing has been saved yet.", icon=":material/check:")
        show_plan(plan, "form_plan")


def _show_fields(
    form: ResourceForm, url: str, servers: Mapping[str, str], *, is_catalogue: bool
) -> None:
    namespace = "default" if is_catalogue else form.console.default_namespace_for("job:create")
    matching = [ref for ref, server in servers.items() if url.startswith(f"{server}/")]
    listed = reference_choices(form.console, "default")
    form.show(
        {
            "url": {
                "x-label": "Repository URL",
                "x-placeholder": "https://github.com/acme/jobs.git",
                "description": "The repository's HTTPS or SSH clone URL.",
            },
            "branch": {},
            "path": {"x-label": "Folder", "x-placeholder": "The whole repository"},
            "namespaces": {
                "default": [namespace],
                "x-names": ["namespace"],
            },
            "connection": {
                "x-label": "Credentials",
                "default": matching[0] if len(matching) == 1 else "",
            },
            "name": {"default": _name_of(url)},
            "catalogue": {"x-label": "Only templates", "default": is_catalogue},
        },
        choices=lambda kinds: [*servers] if "connection" in kinds else listed(kinds),
    )
    st.caption(
        "A private repository needs a connection to its server: with an access token as the "
        "password for HTTPS, or with a private key and the server's host key for SSH."
    )
    form.new_connection_button(**_connection_fields(url))
    form.show_remaining()


def _document(form: ResourceForm, url: str, servers: Mapping[str, str]) -> dict[str, Any]:
    """Return the document to save. With a connection, its URL is the path on that server."""
    document = form.values()
    connection = document.get("connection")
    if not connection:
        if _LOCAL.match(url):
            form.problems.append(("url", LOCAL_PATH))
    elif connection not in servers:
        form.problems.append(("connection", "is not a connection to an HTTP or SSH server"))
    elif url.startswith(f"{servers[connection]}/"):
        document["url"] = url.removeprefix(servers[connection])
    elif not url.startswith("/"):
        reason = f"is for {servers[connection]}, but the repository is on another server"
        form.problems.append(("connection", reason))
    return document


def _test(form: ResourceForm, document: dict[str, Any]) -> None:
    """Request the plan of the first sync, and show the form again with it or with the errors."""
    st.session_state.pop(_TESTED, None)
    try:
        with st.spinner("Reading the repository"):
            plan = form.console.client.repositories.preview({"repository": document})
    except ApiError as error:
        errors = [
            ("", f"Cannot read the repository: {detail['reason']}")
            if detail["field"] == "repository"
            else (detail["field"], detail["reason"])
            for detail in error.details
        ]
        form.reject(*errors or [("", error.message)])
    form.draft.errors.clear()
    st.session_state[_TESTED] = (form.draft.identity, document), plan
    st.rerun()


def _servers(form: ResourceForm) -> dict[str, str]:
    """Return the URL of each connection that Git can use, by `namespace/name`."""
    if not form.console.may("connection:read"):
        return {}
    return {
        ref_of(connection): connection["url"].rstrip("/")
        for connection in form.console.client.connections.list()
        if connection["url"].startswith(("http:", "https:", "ssh:"))
    }


def _standard_url(url: str) -> str:
    """Write an SSH clone URL as connections do, without the user.

    >>> _standard_url("git@github.com:acme/jobs.git"), _standard_url("ssh://git@host:2222/a.git")
    ('ssh://github.com/acme/jobs.git', 'ssh://host:2222/a.git')
    """
    match = _SSH.fullmatch(url)
    return f"ssh://{match[1] or match[3]}/{match[2] or match[4] or ''}" if match else url


def _name_of(url: str) -> str:
    """Suggest a name for a repository.

    >>> _name_of("https://github.com/acme/Nightly_Jobs.git/")
    'nightly-jobs'
    """
    last = url.rstrip("/").rpartition("/")[2].removesuffix(".git")
    return re.sub(r"[^a-z0-9]+", "-", last.lower()).strip("-") or "repository"


def _connection_fields(url: str) -> dict[str, str]:
    """Return the fields of a connection to a repository's server that its URL determines."""
    server = _SERVER.match(url)
    if server is None:
        return {}
    user = {"username": "git"} if server[1] == "ssh" else {}
    return {"name": server[2].replace(".", "-"), "url": server[0], **user}
