"""Warns that nothing is set up to run a command or container job, and shows what to change."""

from __future__ import annotations

import shlex
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.session import Console
from app.console.widgets.format import manual_link, plain


@dataclass(frozen=True, slots=True)
class Prerequisite:
    """What a job needs in order to run.

    Attributes:
        problem: what is missing, and what happens to the job's runs, as Markdown.
        instruction: introduces `code`.
        code: the setting or command that solves the problem.
        topic: the section of the manual with the details.
    """

    problem: str
    instruction: str
    code: str
    topic: str


def missing_prerequisite(console: Console, job: Mapping[str, Any]) -> Prerequisite | None:
    """Return what keeps a job or job document from running, as far as the node can tell."""
    dispatch = job.get("dispatch") or {}
    kind = dispatch.get("type")
    if kind not in ("command", "container"):
        return None
    options = dispatch.get(kind) or {}
    mode = options.get("mode", "host")
    try:
        if kind == "command" and options.get("labels") and isinstance(options["labels"], dict):
            return _missing_worker(console, options["labels"], mode)
        node = console.client.list_protocols()
    except ApiError, Unreachable:
        return None
    if kind == "command" and mode not in node["command_modes"]:
        return Prerequisite(
            f"This node does not allow commands in mode `{mode}`, so every run will fail.",
            "Choose a worker's host under **Run commands on**, or "
            f"start the console with `make run COMMANDS={mode}` or "
            f"`chronos console --commands {mode}`. In a cluster, restart every node with:",
            f"CHRONOS_DISPATCHER__COMMANDS__MODES={','.join([*node['command_modes'], mode])}",
            "targets/commands#enable-commands",
        )
    is_remote = options.get("connection") or options.get("url")
    if kind == "container" and not is_remote and not node["has_container_engine"]:
        return Prerequisite(
            "This node has no container engine and the job has no connection to one, so every "
            "run will fail.",
            "Restart every node with this environment variable:",
            "CHRONOS_DISPATCHER__CONTAINERS__SOCKET=/var/run/docker.sock",
            "targets/containers#use-the-nodes-engine",
        )
    return None


def blocking_prerequisite(console: Console, job: Mapping[str, Any]) -> Prerequisite | None:
    """Return what a saved job lacks, unless its latest run shows that it can run."""
    return None if job["last_status"] == "success" else missing_prerequisite(console, job)


def _missing_worker(console: Console, labels: Mapping[str, str], mode: str) -> Prerequisite | None:
    for worker in console.client.list_workers()["workers"]:
        if worker["state"] == "ready" and labels.items() <= worker["labels"].items():
            return None
    selector = ",".join(f"{name}={value}" for name, value in labels.items())
    arguments = ["--labels", selector, "--commands", mode, "--node", console.client.url]
    return Prerequisite(
        f"No worker has the labels {plain(selector)}, so runs will wait for one.",
        "Start a worker on the machine that should run the command:",
        f"chronos worker {shlex.join(arguments)}",
        "targets/workers",
    )


def show_prerequisite(missing: Prerequisite) -> None:
    """Show why a job cannot run yet, and what to change."""
    with st.container(gap="xsmall", key="prerequisite"):
        st.warning(f"**This job cannot run yet.** {missing.problem}", icon=":material/warning:")
        st.markdown(missing.instruction)
        st.code(missing.code, language=None, wrap_lines=True)
        st.markdown(manual_link(missing.topic))
