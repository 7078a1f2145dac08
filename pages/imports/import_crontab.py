"""Console page that imports a crontab, with a preview of what each line becomes."""

from __future__ import annotations

import contextlib
from collections import Counter
from dataclasses import replace
from typing import Final

import pandas as pd
import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.page import Page
from app.console.session import Console, show_failure
from app.console.widgets.format import counted
from app.console.widgets.layout import card, empty_state, header
from app.console.widgets.upload import resolve_encoding, show_file_problems
from app.features.imports.crontab_jobs import create_jobs, over_ssh, present_jobs
from app.features.imports.importers.crontab.commands import CommandRunner
from app.features.imports.importers.crontab.rows import (
    IMPORTED,
    KNOWN,
    NOTED,
    REFUSED,
    Options,
    Row,
    read_crontab,
)
from engine.core.errors import InvalidDocument
from engine.model.resource import CONNECTION

PAGE = Page(
    "Import crontab",
    ":material/terminal:",
    3,
    "Jobs",
    needs="job:create",
    keywords="cron move migrate",
)
COLORS: Final = {IMPORTED: "green", KNOWN: "gray", NOTED: "blue", REFUSED: "red"}
OUTCOME_LABELS: Final = {
    IMPORTED: "new job",
    KNOWN: "already imported",
    NOTED: "setting",
    REFUSED: "refused",
}
EXAMPLE: Final = "30 2 * * *  curl -fsS https://example.org/backup\n"
RUNNERS: Final = {"node": "the node", "host": "a host's worker", "ssh": "SSH", "url": "a URL"}
_CREATED: Final = "crontab_created"
_PRESENT: Final = "crontab_present"


def render(console: Console) -> None:
    with header("Import crontab", "paste or upload a crontab, review it, and create the jobs"):
        console.link("Imported jobs", "jobs", jobs_tag="source:crontab")
    _show_created(console)
    left, right = st.columns([2, 1])
    with left, card("Crontab", "the output of crontab -l, or a file from /etc", key="crontab"):
        file = st.file_uploader("Upload", key="crontab_file", label_visibility="collapsed")
        text = st.text_area(
            "Or paste it", key="crontab_text", placeholder=EXAMPLE, height=170, disabled=bool(file)
        )
        encoding = resolve_encoding(file) if file else ""
    with right:
        options = _options(console, file.name if file else "crontab")
    data = file.getvalue() if file else text.encode()
    if not data.strip():
        empty_state(
            "No crontab to preview yet",
            "You can review the result for each line before anything is created. A line "
            "that is a single curl or wget command becomes an HTTP request. For other "
            "lines, choose what runs the commands.",
            key="crontab",
        )
        return
    present = _existing_jobs(console, options.namespace, data)
    options = replace(options, present=present, encoding=encoding)
    try:
        rows = read_crontab(data, options)
    except InvalidDocument as error:
        show_file_problems(error)
        return
    _report(rows)
    _create(console, rows)


def _options(console: Console, source: str) -> Options:
    with card("Job options", key="crontab_options"):
        namespace = st.text_input(
            "Namespace", console.default_namespace_for("job:create"), key="crontab_namespace"
        )
        timezone = st.text_input(
            "Time zone of the crontab",
            console.zone,
            key="crontab_zone",
            help="The time zone that `timedatectl` reports on the crontab's machine.",
        )
        template, commands = _runner(console)
        enabled = st.toggle(
            "Enable jobs",
            key="crontab_enabled",
            help=(
                "Enable the jobs immediately. Otherwise they are created disabled, so that "
                "you can stop cron first."
            ),
        )
    return Options(
        url_template=template,
        is_direct=True,
        commands=commands,
        timeout="24h" if commands else "5m",
        namespace=namespace.strip() or "default",
        timezone=timezone.strip(),
        enabled=enabled,
        source=source,
    )


def _runner(console: Console) -> tuple[str, CommandRunner | None]:
    """Ask what runs the crontab's commands: a URL, or Chronos on a node, worker or SSH."""
    runner = st.segmented_control(
        "Commands are run by",
        list(RUNNERS),
        format_func=RUNNERS.__getitem__,
        key="crontab_runner",
        help=(
            "A node or worker runs the commands unchanged, if its configuration allows commands."
        ),
    )
    if runner == "url":
        template = st.text_input(
            "URL template",
            key="crontab_template",
            placeholder="http://10.0.0.5:9000/run?cmd={command}",
            help=(
                "A URL on the old machine that runs the command. It may also contain {name}, "
                "{user} and {line}."
            ),
        )
        return template.strip(), None
    if runner == "ssh":
        return "", _over_ssh(console)
    host = _host(console) if runner == "host" else ""
    if runner is None or (runner == "host" and not host):
        return "", None
    user = st.text_input(
        "User",
        key="crontab_user",
        help=(
            "The user who runs commands whose line names no user. By default, that of the "
            "node or worker."
        ),
    )
    return "", CommandRunner(labels={"host": host} if host else {}, user=user.strip())


def _over_ssh(console: Console) -> CommandRunner | None:
    """Ask which SSH connection runs the crontab's commands."""
    connections = over_ssh(console.client)
    if not connections:
        st.caption("There is no connection to an ssh:// server yet.")
        console.link("New connection", "resources", new=CONNECTION)
        return None
    connection_name = st.selectbox(
        "Connection",
        list(connections),
        key="crontab_connection",
        help="The commands run as the user that this connection logs in as.",
    )
    return connections[connection_name]


def _host(console: Console) -> str:
    """Ask which host's worker runs the commands, and show how to start one if it has none."""
    host = st.text_input("Host", key="crontab_host", placeholder="db1").strip()
    with contextlib.suppress(ApiError):  # the caller may not be allowed to list workers
        hosts = [
            worker["labels"].get("host") for worker in console.client.list_workers()["workers"]
        ]
        if host and host not in hosts:
            st.caption("This host has no worker yet, so its runs would wait. Start a worker there:")
            command = f"chronos worker --labels host={host} --commands host --node NODE_URL"
            st.code(command, language=None, wrap_lines=True)
    return host


def _existing_jobs(console: Console, namespace: str, data: bytes) -> dict[str, str]:
    """Return the namespace's existing jobs, cached per crontab because there may be many."""
    cache_key = (namespace, data)
    if st.session_state.get(_PRESENT, (None,))[0] != cache_key:
        st.session_state[_PRESENT] = (cache_key, present_jobs(console.client, namespace))
    jobs: dict[str, str] = st.session_state[_PRESENT][1]
    return jobs


def _report(rows: list[Row]) -> None:
    """Show a table with the import result of each crontab line."""
    outcomes = list(COLORS)
    table = pd.DataFrame(
        {
            "line": [row.number for row in rows],
            "becomes": [[OUTCOME_LABELS[row.outcome]] for row in rows],
            "job": [row.job for row in rows],
            "crontab": [row.text.strip() for row in rows],
            "why": [" · ".join(filter(None, [row.reason, row.hint, *row.notes])) for row in rows],
        }
    )
    counts = Counter(row.outcome for row in rows)
    summary = " · ".join(
        f"{OUTCOME_LABELS[outcome]}: {counts[outcome]}" for outcome in outcomes if counts[outcome]
    )
    with card("Import preview", summary, key="crontab_report"):
        st.dataframe(
            table,
            hide_index=True,
            key="crontab_rows",
            row_height=36,
            alt=f"{counted(len(rows), 'line')} of the crontab: {summary}",
            column_config={
                "line": st.column_config.NumberColumn(width=50),
                "becomes": st.column_config.MultiselectColumn(
                    width=140,
                    options=[OUTCOME_LABELS[outcome] for outcome in outcomes],
                    color=[COLORS[outcome] for outcome in outcomes],
                ),
                "job": st.column_config.TextColumn(width=190),
                "crontab": st.column_config.TextColumn(width=300),
                "why": st.column_config.TextColumn(width="large"),
            },
        )


def _create(console: Console, rows: list[Row]) -> None:
    new = sum(row.document is not None for row in rows)
    label = f"Create {counted(new, 'job')}"
    if not st.button(label, type="primary", icon=":material/check:", disabled=not new):
        return
    st.session_state.pop(_PRESENT, None)  # even a partial import makes the cache stale
    done: list[tuple[Row, str]] = []
    progress = st.progress(0.0, "Creating")
    try:
        for batch in create_jobs(console.client, rows):
            done += batch
            progress.progress(len(done) / new, f"{len(done):,} of {new:,}")
    except Unreachable as error:
        show_failure(error)
        st.caption(f"{len(done):,} jobs were created. Press the button again to create the rest.")
        return
    refused = [f"line {row.number}: {row.reason}" for row, identity in done if not identity]
    is_on = any(row.document["enabled"] for row in rows if row.document)
    st.session_state[_CREATED] = (len(done) - len(refused), refused, is_on)
    st.rerun()


def _show_created(console: Console) -> None:
    created = st.session_state.pop(_CREATED, None)
    if created is None:
        return
    count, refused, is_on = created
    is_left = count and not is_on
    then = (
        " Run one now to test it, and enable each job after removing its line from the crontab."
        if is_left
        else ""
    )
    st.success(f"{counted(count, 'job')} created.{then}", icon=":material/check:")
    for error in refused:
        st.error(error, icon=":material/error:")
