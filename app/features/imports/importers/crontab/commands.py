"""Converts crontab lines into command jobs that keep the crontab's environment. No I/O."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from engine.model.targets.shell_command import holds_secret

SHELL: Final = "SHELL"
_SET_BY_CRON: Final = ("LOGNAME", "USER")


@dataclass(frozen=True, slots=True, kw_only=True)
class CommandRunner:
    """Where, and as which user, the commands of an imported crontab run.

    Attributes:
        labels: labels of the worker that runs the commands. If empty, the leader runs them.
        connection: an SSH connection to run the commands over, instead of a worker or the leader.
        user: the user for lines that name none. With a connection, the user that it logs in as.
        store_secret: stores a variable's secret value and returns the reference that a job uses for
            it.
    """

    labels: dict[str, str] = field(default_factory=dict)
    connection: str = ""
    user: str = ""
    store_secret: Callable[[str, str], str] = lambda name, _: reference(name)

    def refusal(self, user: str) -> str:
        """Return why a crontab line cannot run as `user`, or "" if it can."""
        if not self.connection or user in ("", self.user):
            return ""
        return f"must run as {user}, but the connection {self.connection} logs in as {self.user}"

    def target(
        self, line: str, stdin: str, user: str, environment: Mapping[str, str]
    ) -> dict[str, Any]:
        """Return the `dispatch` and `guarantee` fields of a job that runs a crontab command."""
        job_env = {
            name: self.store_secret(name, value) if holds_secret(name, value) else value
            for name, value in environment.items()
            if name not in (SHELL, *_SET_BY_CRON)
        }
        options: dict[str, Any] = {"run": line}
        if self.connection:
            options["connection"] = self.connection
        elif run_as := user.partition(":")[0] or self.user:
            options["user"] = run_as
        if self.labels:
            options["labels"] = self.labels
        if job_env:
            options["env"] = job_env
        if environment.get(SHELL):
            options["shell"] = environment[SHELL]
        if stdin:
            options["input"] = stdin if stdin.endswith("\n") else f"{stdin}\n"
        # Like cron, do not repeat a command if the machine goes down while it is running.
        protocol = "ssh" if self.connection else "command"
        target = {"type": protocol, protocol: options}
        return {"dispatch": target, "guarantee": "at_most_once"}


def reference(variable: str) -> str:
    """Return the secret reference that replaces the value of an environment variable.

    >>> reference("PGPASSWORD")
    '${secret:pgpassword}'
    """
    return f"${{secret:{secret_name_of(variable)}}}"


def secret_name_of(variable: str) -> str:
    """Return the name of the secret that stores an environment variable's value."""
    return variable.strip("_").lower().replace("_", "-")


def describe_variable(variable: str, value: str) -> tuple[str, str]:
    """Explain how a crontab variable affects the commands below it, as (reason, hint)."""
    if variable == SHELL:
        return "is the shell that runs the commands below it", ""
    if variable in _SET_BY_CRON:
        return "is set from the user that a command runs as, as in cron", ""
    if holds_secret(variable, value):
        reason = f"contains a secret: the commands below it receive it as {reference(variable)}"
        return (
            reason,
            f"store the value with: chronosctl config secret set {secret_name_of(variable)}",
        )
    return "is in the environment of the commands below it", ""
