"""Commands: runs a shell command on a machine, as a crontab entry does."""

from __future__ import annotations

import re
from collections.abc import Mapping
from operator import not_
from typing import Annotated, Final, Literal, Self

from pydantic import Field, field_validator, model_validator

from engine.core import limits
from engine.core.clock import SECOND_US
from engine.core.durations import parse_duration
from engine.model.jobs.programs import program_of
from engine.model.targets import protocol
from engine.model.targets.shell_command import Line, is_path
from engine.model.validation.checked import Duration

_LABEL: Final = re.compile(r"[A-Za-z0-9]([A-Za-z0-9._/-]{0,126}[A-Za-z0-9])?")
HOST_SYSTEM_PATHS: Final = ("/proc", "/sys", "/dev", "/run", "/var/run")
"""The directories with a host's devices and service sockets, which sandboxes may not mount."""

RECIPIENT_LIST: Final = r"\w[\w.+%=@-]*([ ,]+\w[\w.+%=@-]*)*"
"""Matches users and addresses, none of which a program could take for an option."""

Mode = Literal["host", "sandbox"]
Path = Annotated[str, Field(max_length=4_000)]


@protocol("command")
class Command(Line):
    """Options for a shell command: what to run, where, and with which restrictions."""

    labels: Annotated[dict[str, str], Field(max_length=limits.LIST_ITEMS.maximum)] = Field(
        default_factory=dict
    )
    """The labels of the worker that runs the command, such as host: db1. If empty, the cluster's
    leader runs it."""
    max_wait: Duration = ""
    """How long a scheduled run waits for a worker before it is missed, such as 2h. Unlimited by
    default."""
    user: Annotated[str, Field(pattern=r"^([A-Za-z_][A-Za-z0-9_.-]{0,63}\$?)?$")] = ""
    """The user to run the command as. Defaults to the user that runs the node or worker."""
    # Documents have the next three options only if they are set.
    conditional: Annotated[bool, Field(exclude_if=not_)] = False
    """Whether a command with as_cron succeeds if it ends silently at a condition: flock -n finds
    its lock taken, a check such as mountpoint fails before &&, or a final grep finds nothing."""
    sendmail: Annotated[
        str, Field(pattern=rf"^({RECIPIENT_LIST})?$", max_length=1_000, exclude_if=not_)
    ] = ""
    """The recipients to whom the worker mails the output with its machine's sendmail, as cron
    does. Without that program, nothing is mailed."""
    sendmail_on: Annotated[
        Literal["output", "failure"], Field(exclude_if=lambda occasion: occasion == "output")
    ] = "output"
    """Whether sendmail gets all output, or only that of a run whose exit status is not 0."""
    mode: Mode = "host"
    """How the command is isolated. host: not at all, as with cron. sandbox: it sees only the
    machine's programs and the paths listed here."""
    network: bool = False
    """Whether a sandboxed command has network access."""
    read: Annotated[tuple[Path, ...], Field(max_length=limits.LIST_ITEMS.maximum)] = ()
    """The paths that a sandboxed command may read."""
    write: Annotated[tuple[Path, ...], Field(max_length=limits.LIST_ITEMS.maximum)] = ()
    """The paths that a sandboxed command may modify."""
    cpus: Annotated[float, Field(gt=0, le=1024)] = 1.0
    """The number of CPUs that a sandboxed command may use."""
    memory: Annotated[int, Field(ge=8, le=1 << 24)] = 512
    """The memory that a sandboxed command may use, in MiB."""
    processes: Annotated[int, Field(ge=1, le=100_000)] = 64
    """The maximum number of processes and threads in a sandboxed command."""

    @property
    def address(self) -> str:
        """The worker's labels and the program's name, without the rest of the command line."""
        selector = ",".join(f"{name}={value}" for name, value in sorted(self.labels.items()))
        return f"command://{selector}/{program_of(self.run)}"

    def filled(self, namespace: str, values: Mapping[str, str]) -> Self:
        """Resolve secrets only in `env` and `input`, which the process list does not show."""
        if not values:
            return super().filled(namespace, values)
        resolved = super().filled(namespace, values)
        private = {"env": resolved.env, "input": resolved.input}
        return super().filled(namespace, {}).model_copy(update=private)

    @field_validator("labels")
    @classmethod
    def _are_labels(cls, labels: dict[str, str]) -> dict[str, str]:
        for label in (*labels, *labels.values()):
            if not _LABEL.fullmatch(label):
                raise ValueError(
                    f"{label[:60]!r} is not a valid label; use letters, digits and . _ / -"
                )
        return labels

    @field_validator("max_wait")
    @classmethod
    def _is_wait(cls, text: str) -> str:
        if text and parse_duration(text) < SECOND_US:
            raise ValueError("must be at least 1s; leave it out to wait without a limit")
        return text

    @field_validator("read", "write")
    @classmethod
    def _are_files(cls, paths: tuple[str, ...]) -> tuple[str, ...]:
        for path in paths:
            if not is_path(path) or ".." in path.split("/") or not path.strip("/"):
                raise ValueError(f"{path[:60]!r} is not an absolute path of a file or directory")
            if any(f"{path}/".startswith(f"{system_path}/") for system_path in HOST_SYSTEM_PATHS):
                raise ValueError(
                    f"{path[:60]!r} is one of the machine's system paths, which a sandbox may "
                    "not access"
                )
        return paths

    @model_validator(mode="after")
    def _check_sandbox_options(self) -> Self:
        if self.mode == "host":
            for name in ("network", "read", "write", "cpus", "memory", "processes"):
                if name in self.model_fields_set and getattr(self, name) != _default(name):
                    raise ValueError(
                        f"the option {name} applies only to a sandboxed command; "
                        "write mode: sandbox"
                    )
        return self

    @model_validator(mode="after")
    def _check_sendmail(self) -> Self:
        if self.sendmail and not (self.labels and self.mode == "host"):
            raise ValueError(
                "the option sendmail applies only to a command on a worker, outside a sandbox; "
                "use mail_output instead"
            )
        return self


def _default(name: str) -> object:
    return Command.model_fields[name].default
