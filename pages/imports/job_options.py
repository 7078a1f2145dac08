"""The import wizard's options for jobs: their namespace, time zone and where they run."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.console.session import DEFAULT, Console
from app.console.widgets.resource_form import ref_of
from app.features.imports.detection import CRONTAB
from engine.model.resource import CONNECTION
from pages.imports.missing_resources import SAVED_CONNECTION, MissingResource

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

NODE, WORKER, SSH, URL = "Node", "Worker", "SSH", "URL"
PILLS_MAX: Final = 6
"""The most connections that are offered as buttons instead of in a list."""
_CONNECTION: Final = "import_connection"
_SSH_FIELDS: Final[dict[str, dict[str, Any]]] = {
    "url": {"x-placeholder": "ssh://db1.example.com"},
    "username": {},
    "password": {},
    "private_key": {},
    "host_keys": {},
}
_API_URLS: Final = {
    "kubernetes": "https://kubernetes.example.com:6443",
    "github-actions": "https://api.github.com/repos/OWNER/NAME",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class JobOptions:
    """The settings of an import that its file does not specify.

    Attributes:
        updates: whether jobs from an earlier import receive the file's changes.
        runner: what runs the commands, or "" if the source has none.
        incomplete: what the user must still enter before importing, as a sentence.
        missing: the connection to add, as long as the import needs one and none is selected.
    """

    namespace: str
    timezone: str
    updates: bool = True
    enabled: bool = False
    overwrite: bool = False
    runner: str = ""
    host: str = ""
    user: str = ""
    connection: str = ""
    branch: str = ""
    url_template: str = ""
    incomplete: str = ""
    missing: MissingResource | None = None

    @property
    def labels(self) -> dict[str, str]:
        """The labels of the worker that runs the commands."""
        return {"host": self.host} if self.host else {}


def job_options(console: Console, system: types.ImportSystem, *, is_archive: bool) -> JobOptions:
    """Show the options for importing from a scheduler, and return their values."""
    is_crontab = system["system"] == CRONTAB
    left, right = st.columns(2)
    namespace = left.text_input(
        "Namespace",
        console.default_namespace_for("job:create"),
        key=f"import_jobs_namespace_{console.namespace}",
        persist_state="page",
    )
    timezone = right.text_input(
        "Time zone",
        console.zone if is_crontab else "UTC",
        key="import_crontab_zone" if is_crontab else "import_jobs_zone",
        persist_state="page",
        help="The time zone of schedules that do not specify one. For a crontab, it is the zone "
        "that `timedatectl` reports on its machine.",
    )
    options = JobOptions(namespace=namespace.strip() or DEFAULT, timezone=timezone.strip())
    if system["system"] == "github-actions":
        branch = st.text_input(
            "Default branch", key="import_branch", persist_state="page", placeholder="main"
        )
        options = replace(options, branch=branch.strip())
    if system["runs_by"] == "connection":
        fields = {
            "url": {"x-placeholder": _API_URLS.get(system["system"], "")},
            "password": {"x-label": "Token"},
            "ca": {"x-label": "CA certificate"},
        }
        options = _with_connection(console, options, system["system"], "http", fields)
    elif system["runs_by"] == "command":
        options = _with_runner(console, options, allows_url=is_crontab and not is_archive)
    return _with_switches(options, always_updates=is_archive or not is_crontab)


def _with_switches(options: JobOptions, *, always_updates: bool) -> JobOptions:
    enabled = st.toggle(
        "Enable after import",
        key="import_enabled",
        persist_state="page",
        help="Otherwise the jobs are created disabled, so that you can stop the originals first.",
    )
    updates = always_updates or (
        options.runner != URL
        and st.toggle(
            "Update existing jobs",
            key="import_update",
            bind="query-params",
            help="Apply changed lines to the jobs that were imported from them, instead of "
            "creating new jobs. Choose the same place to run the commands as before.",
        )
    )
    overwrite = updates and st.toggle(
        "Overwrite edits",
        key="import_overwrite",
        persist_state="page",
        help="Use the file's value for a field that was changed both in the other scheduler "
        "and in Chronos since the last import. Otherwise the value in Chronos is kept.",
    )
    return replace(options, enabled=enabled, updates=updates, overwrite=overwrite)


def _with_runner(console: Console, options: JobOptions, *, allows_url: bool) -> JobOptions:
    runner = st.segmented_control(
        "Run commands on",
        [NODE, WORKER, SSH, URL] if allows_url else [NODE, WORKER, SSH],
        default=NODE,
        required=True,
        key="import_runner",
        persist_state="page",
        help="Node: the cluster's leader. Worker: a Chronos worker on the original machine. "
        "SSH: a server that Chronos logs in to. URL: your own service that runs commands.",
    )
    options = replace(options, runner=runner)
    if runner == SSH:
        return _with_connection(console, options, "ssh", "ssh:", _SSH_FIELDS)
    if runner == URL:
        template = st.text_input(
            "URL template",
            key="import_template",
            persist_state="page",
            placeholder="http://10.0.0.5:9000/run?cmd={command}",
            help="A URL on the old machine that runs the command. It may also contain {name}, "
            "{user} and {line}. Without it, only curl and wget lines are imported.",
        )
        return replace(options, url_template=template.strip())
    left, right = st.columns(2)
    if runner == WORKER:
        host = left.text_input("Host", key="import_host", persist_state="page", placeholder="db1")
        incomplete = "" if host.strip() else "Enter the host of the worker that runs the commands."
        options = replace(options, host=host.strip(), incomplete=incomplete)
    user = (right if runner == WORKER else left).text_input(
        "User",
        key="import_user",
        persist_state="page",
        placeholder=f"The {runner.lower()}'s user",
        help="The user who runs the commands for which the file names no user.",
    )
    return replace(options, user=user.strip())


def _with_connection(
    console: Console, options: JobOptions, name: str, scheme: str, fields: dict[str, dict[str, Any]]
) -> JobOptions:
    """Ask for a connection. The one called `name` is preselected, or else suggested as new."""
    usernames = {
        ref_of(connection): connection["username"]
        for connection in console.client.connections.list()
        if connection["url"].startswith(scheme)
    }
    usual, key = f"{options.namespace}/{name}", f"{_CONNECTION}_{name}"
    if (saved := st.session_state.pop(SAVED_CONNECTION, None)) in usernames:
        st.session_state[key] = saved
    elif key not in st.session_state and usual in usernames:
        st.session_state[key] = usual
    chosen = None
    if len(usernames) > PILLS_MAX:
        chosen = st.selectbox("Connection", [*usernames], index=None, key=key)
    elif usernames:
        chosen = st.pills("Connection", [*usernames], key=key)
    if chosen:
        user = usernames[chosen] if options.runner == SSH else ""
        return replace(options, connection=chosen, user=user)
    advice = "Select one under Options, or add one." if usernames else "Add one to continue."
    problem = f"The jobs need a connection to the server that runs them. {advice}"
    return replace(options, missing=MissingResource(CONNECTION, usual, problem, fields))
