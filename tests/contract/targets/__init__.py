"""For each protocol a real target that behaves, refuses, keeps silent, or says too much.

A protocol without a module here fails the suite: nothing is registered that no target has seen. The
module's `target(folder)` is a context manager that gives a `Target`. Another kind of server for the
same protocol has a module of its own, such as `sql_mariadb`.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import AbstractContextManager
from importlib import import_module
from pathlib import Path
from pkgutil import iter_modules
from typing import Any, Protocol

from engine.dispatch.dispatcher import MakeDispatcher, dispatchers

SECRET = "s3cr3t-of-the-job"
"""The value of each secret that a job names."""
LARGE = 64 << 10
KEPT = 1000
"""So much of an answer is kept."""


class Target(Protocol):
    """What the suite asks of a protocol's target; each document is a part of a job's."""

    seen: list[str]
    """The execution id of every attempt that arrived."""

    own: Mapping[str, MakeDispatcher]
    """What makes the dispatcher, where it needs more than the registry gives; may be left out."""

    def good(self) -> dict[str, Any]:
        """A job that succeeds."""

    def refusing(self) -> dict[str, Any]:
        """A job whose target says no."""

    def silent(self) -> dict[str, Any]:
        """A job whose target takes the attempt and never answers."""

    def absent(self) -> dict[str, Any]:
        """A job whose target is not there."""

    def secretive(self) -> dict[str, Any]:
        """A job that carries `SECRET` wherever the protocol knows a secret."""

    # Optional methods. Tests marked `target_has("method")` exist only for targets that have it.
    # `talkative()`: a job whose target responds with `LARGE` bytes.
    # `warning()`: a job that prints `1.10`, and `deprecated` on standard error.
    # `untrusted()`: a job whose target presents a certificate from an unknown authority.
    # `connected()`: a job and the connection it names, with a user, a password and a TLS authority.
    # `tried()`: more jobs, each with a part of its expected error (empty if it succeeds).
    # `kept()`: the executions that the server has stored, across restarts.
    #
    # Optional attributes:
    # `runs`: how many runs to send before the server is killed, if runs are expensive.
    # `goes_on`: work continues without the node that started it, so attempts share it.

    def kill(self) -> None:
        """End the server at once, or take away what is run."""

    def revive(self) -> None:
        """Start it again, where it was."""


class Arrived(list[str]):
    """The execution ids that a server has noted itself; `forget` has it begin anew."""

    def __init__(self, found: Iterable[str], forget: Callable[[], object]):
        super().__init__(found)
        self._forget = forget

    def clear(self) -> None:
        self._forget()
        super().clear()


def peers() -> list[str]:
    """Every protocol, and every server of one."""
    return sorted({*dispatchers.names(), *(module.name for module in iter_modules(__path__))})


def target_of(protocol: str, folder: Path) -> AbstractContextManager[Target]:
    """The target of a protocol."""
    made: AbstractContextManager[Target] = import_module(f"{__name__}.{protocol}").target(folder)
    return made


def has_method(protocol: str, method: str) -> bool:
    """Whether the class in a protocol's module whose name ends in `Target` has a method."""
    module = import_module(f"{__name__}.{protocol}")
    (target,) = (
        value
        for name, value in vars(module).items()
        if name.endswith("Target") and value.__module__ == module.__name__
    )
    return hasattr(target, method)


def settled(seconds: float = 0.2) -> None:
    """Long enough for a wrong second report to turn up."""
    time.sleep(seconds)
