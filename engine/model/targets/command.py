"""Commands: what most crontabs are, a line for the shell of a machine."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Annotated, Final, Literal, Self

from pydantic import Field, field_validator, model_validator

from engine.model.programs import program_of
from engine.model.targets import protocol
from engine.model.targets.line import NAMES_MAX, Line, is_path

_LABEL: Final = re.compile(r"[A-Za-z0-9]([A-Za-z0-9._/-]{0,126}[A-Za-z0-9])?")
MACHINE: Final = ("/proc", "/sys", "/dev", "/run", "/var/run")
"""Where a machine's devices and the sockets of its services are."""

Mode = Literal["host", "sandbox"]
Path = Annotated[str, Field(max_length=4_000)]


@protocol("command")
class Command(Line):
    """A line for the shell, where it runs, and what it may do there."""

    labels: Annotated[
        dict[str, str],
        Field(
            max_length=NAMES_MAX,
            description="Of the worker that runs it, such as host: db1. Without any, the node "
            "that leads the cluster does.",
        ),
    ] = Field(default_factory=dict)
    user: Annotated[
        str,
        Field(
            pattern=r"^([A-Za-z_][A-Za-z0-9_.-]{0,63}\$?)?$",
            description="As whom it runs; if left out, as whoever runs the node or worker.",
        ),
    ] = ""
    mode: Annotated[
        Mode,
        Field(
            description="host: as cron runs it. sandbox: sees the machine's programs and what is "
            "named here, and nothing else."
        ),
    ] = "host"
    network: Annotated[bool, Field(description="In a sandbox: whether it has the network.")] = False
    read: Annotated[
        tuple[Path, ...],
        Field(max_length=NAMES_MAX, description="In a sandbox: paths that it may read."),
    ] = ()
    write: Annotated[
        tuple[Path, ...],
        Field(max_length=NAMES_MAX, description="In a sandbox: paths that it may change."),
    ] = ()
    cpus: Annotated[
        float, Field(gt=0, le=1024, description="In a sandbox: how many processors it may use.")
    ] = 1.0
    memory: Annotated[
        int, Field(ge=8, le=1 << 24, description="In a sandbox: how many MiB it may use.")
    ] = 512
    processes: Annotated[
        int, Field(ge=1, le=100_000, description="In a sandbox: how many processes and threads.")
    ] = 64

    @property
    def address(self) -> str:
        """Where it runs, and the name of its program; of the line itself nothing is shown."""
        where = ",".join(f"{name}={value}" for name, value in sorted(self.labels.items()))
        return f"command://{where}/{program_of(self.run)}"

    def filled(self, namespace: str, values: Mapping[str, str]) -> Self:
        """As in `Options`, with secrets only in the options that the process list does not show."""
        resolved = super().filled(namespace, values)
        private = {"env": resolved.env, "input": resolved.input}
        return super().filled(namespace, {}).model_copy(update=private)

    @field_validator("labels")
    @classmethod
    def _are_labels(cls, labels: dict[str, str]) -> dict[str, str]:
        for one in (*labels, *labels.values()):
            if not _LABEL.fullmatch(one):
                raise ValueError(f"{one[:60]!r} is no label; use letters, digits and . _ / -")
        return labels

    @field_validator("read", "write")
    @classmethod
    def _are_files(cls, paths: tuple[str, ...]) -> tuple[str, ...]:
        for path in paths:
            if not is_path(path) or ".." in path.split("/") or not path.strip("/"):
                raise ValueError(f"{path[:60]!r} is no absolute path of a file or folder")
            if any(f"{path}/".startswith(f"{own}/") for own in MACHINE):
                raise ValueError(f"{path[:60]!r} is the machine's, which no sandbox is given")
        return paths

    @model_validator(mode="after")
    def _fits_its_mode(self) -> Self:
        if self.mode == "host":
            for name in ("network", "read", "write", "cpus", "memory", "processes"):
                if name in self.model_fields_set and getattr(self, name) != _default(name):
                    raise ValueError(f"{name} bounds a sandbox only; write mode: sandbox")
        return self


def _default(name: str) -> object:
    return Command.model_fields[name].default
