"""The import wizard's options for jobs: their namespace, time zone and where they run."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.console.session import DEFAULT, Console
from app.console.widgets.resource_form import ref_of
from app.features.imports.detection import CRONTAB
from pages.imports.missing_connections import SAVED_CONNECTION, MissingConnection

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

NODE, WORKER, SSH, URL = "Node", "Worker", "SSH", "URL"
PILLS_MAX: Final = 6
"""The most connections that are offered as buttons instead of in a list."""
_CONNECTION: Final = "import_connection"
_KINDS: Final = {"user": "A user's crontab", "system": "System crontab"}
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
        runner: what runs the commands, or "" if the source has none.
        kind: whether a crontab has a user column, or "" to let its name and lines decide.
        direct: whether a crontab's curl and wget lines become HTTP jobs.
        incomplete: what the user must still enter before importing, as a sentence.
        missing: the connection to add, as long as the import needs one and none is selected.
    """

    namespace: str
    timezone: str
    enabled: bool = False
    overwrite: bool = False
    runner: str = ""
    host: str = ""
    user: str = ""
    connection: str = ""
    branch: str = ""
    url_template: str = ""
    kind: str = ""
    direct: bool = False
    incomplete: str = ""
    missing: MissingConnection | None = None

    @property
    def labels(self) -> dict[str, str]:
        """The labels of the worker that runs the commands."""
        return {"host": self.host} if self.host else {}


def job_options(console: Console, system: types.ImportSystem) -> JobOptions:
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
        options = _with_runner(console, options, allows_url=is_crontab)
    return _with_switches(_with_crontab_options(options) if is_crontab else options)


def _with_crontab_options(options: JobOptions) -> JobOptions:
    kind = st.segmented_control(
        "Kind of file",
        [*_KINDS],
        format_func=_KINDS.__getitem__,
        key="import_kind",
        persist_state="page",
        help="A system crontab, such as /etc/crontab or a file in /etc/cron.d, has a user before "
        "each command. Select one if the preview cannot tell.",
    )
    direct = options.runner == URL or st.toggle(
        "Turn curl and wget lines into HTTP jobs",
        key="import_direct",
        persist_state="page",
        help="The leader node then sends the request itself. Otherwise the line stays a command.",
    )
    return replace(options, kind=kind or "", direct=direct)


def _with_switches(options: JobOptions) -> JobOptions:
    enabled = st.toggle(
        "Enable after import",
        key="import_enabled",
        persist_state="page",
        help="Otherwise the jobs are created disabled, so that you can stop the originals first.",
    )
    overwrite = st.toggle(
        "Overwrite edits",
        key="import_overwrite",
        persist_state="page",
        help="Use the file's value for a field that was changed both in the other scheduler "
        "and in Chronos since the last import. Otherwise the value in Chronos is kept.",
    )
    return replace(options, enabled=enabled, overwrite=overwrite)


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
    refs = [
        ref_of(connection)
        for connection in console.client.connections.list()
        if connection["url"].startswith(scheme)
    ]
    usual, key = f"{options.namespace}/{name}", f"{_CONNECTION}_{name}"
    if (saved := st.session_state.pop(SAVED_CONNECTION, None)) in refs:
        st.session_state[key] = saved
    elif key not in st.session_state and usual in refs:
        st.session_state[key] = usual
    chosen = None
    if len(refs) > PILLS_MAX:
        chosen = st.selectbox("Connection", refs, index=None, key=key)
    elif refs:
        chosen = st.pills("Connection", refs, key=key)
    if chosen:
        return replace(options, connection=chosen)
    advice = "Select one under Options, or add one." if refs else "Add one to continue."
    problem = f"The jobs need a connection to the server that runs them. {advice}"
    return replace(options, missing=MissingConnection(usual, problem, fields))
