"""Describes where imported jobs run: on the leader, on a worker or over a connection."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from types import MappingProxyType
from typing import Any

from engine.model.jobs.job import COMMAND, Document
from engine.model.targets.shell_command import POSIX_SHELL


@dataclass(frozen=True, slots=True, kw_only=True)
class JobPlacement:
    """Where imported jobs run, and as which user.

    Attributes:
        connection: a connection to a cluster, a cloud or, for commands, an SSH host.
        labels: labels of the worker that runs commands. If empty, the leader runs them.
        user: the user for commands that name none. With an SSH connection, its login user.
        is_here: whether the user explicitly chose the leader.
    """

    connection: str = ""
    labels: dict[str, str] = field(default_factory=dict)
    user: str = ""
    is_here: bool = False

    @property
    def is_specified(self) -> bool:
        """Whether the user chose where the imported jobs run."""
        return bool(self.connection or self.labels or self.is_here)

    def runs(self, job: Document) -> bool | None:
        """Return whether a job runs where this import puts jobs, or None if it does not say."""
        dispatch = job.get("dispatch") or {}
        options = dispatch.get(dispatch.get("type")) or {}
        if connection := options.get("connection"):
            return bool(_relative_name(connection, job) == _relative_name(self.connection, job))
        if dispatch.get("type") == COMMAND:
            return not self.connection and (options.get("labels") or {}) == self.labels
        return None

    def describe(self, job: Document) -> tuple[str, str]:
        """Return where and as whom a job's command runs, or empty strings if it has none."""
        dispatch = job.get("dispatch") or {}
        options = dispatch.get(dispatch.get("type")) or {}
        if dispatch.get("type") == "ssh":
            user = self.user if self.runs(job) else ""
            return f"the SSH host {options.get('connection', '')}".strip(), user or "its login user"
        if dispatch.get("type") != COMMAND:
            return "", ""
        labels = ",".join(f"{name}={text}" for name, text in (options.get("labels") or {}).items())
        if labels:
            return f"the worker {labels}", options.get("user") or "the worker's user"
        return "the leader node", options.get("user") or "the node's user"

    def target(self, run: str, options: Mapping[str, Any] = MappingProxyType({})) -> Document:
        """Return the `dispatch` and `guarantee` fields of a job that runs a shell command."""
        kind, config = self.step(run, options)
        return {"dispatch": {"type": kind, kind: config}, "guarantee": "at_most_once"}

    def step(
        self, run: str, options: Mapping[str, Any] = MappingProxyType({})
    ) -> tuple[str, Document]:
        """Return the protocol and options that run a shell command where imported jobs run."""
        config = {"run": run, **{name: value for name, value in options.items() if value}}
        config.setdefault("shell", POSIX_SHELL)  # no source system stops at the first failure
        if self.connection:
            config.pop("user", None)  # the connection determines the user
            return "ssh", config | {"connection": self.connection}
        if self.user:
            config.setdefault("user", self.user)
        return "command", config | ({"labels": self.labels} if self.labels else {})


def _relative_name(connection: str, job: Document) -> str:
    """Return a connection's name without the job's own namespace as a prefix."""
    return connection.removeprefix(f"{job['namespace']}/")
