"""A real target for each protocol, which can succeed, fail, hang or respond at length.

A protocol without a module here fails the suite, so every registered protocol is tested against a
target. The module's `target(folder)` is a context manager that yields a `Target`. A second kind of
server for the same protocol has its own module, such as `sql_mariadb`.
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
"""The value of every secret that a job references."""
LARGE = 64 << 10
RESPONSE_LIMIT = 1000
"""Number of response bytes that are stored."""


class Target(Protocol):
    """The interface of a protocol's test target. Methods return partial job documents."""

    seen: list[str]
    """The run ID of every attempt that arrived."""

    own: Mapping[str, MakeDispatcher]
    """Optional dispatcher factories, for dispatchers that need non-default arguments."""

    def good(self) -> dict[str, Any]:
        """Return a job that succeeds."""

    def refusing(self) -> dict[str, Any]:
        """Return a job that the target rejects."""

    def silent(self) -> dict[str, Any]:
        """Return a job whose target accepts the attempt and never responds."""

    def absent(self) -> dict[str, Any]:
        """Return a job whose target is unreachable."""

    def secretive(self) -> dict[str, Any]:
        """Return a job that sends `SECRET` in every field that supports secrets."""

    # Optional methods. Tests marked `target_has("method")` exist only for targets that have it.
    # `talkative()`: a job whose target responds with `LARGE` bytes.
    # `warning()`: a job that prints `1.10`, and `deprecated` on standard error.
    # `untrusted()`: a job whose target presents a certificate from an unknown authority.
    # `connected()`: a job and the connection it names, with a user, a password and a TLS authority.
    # `tried()`: more jobs, each with a part of its expected error (empty if it succeeds).
    # `relayed()`: a job for the network faults, and the port that the relay must have, or 0.
    # `kept()`: the executions that the server has stored, across restarts.
    #
    # Optional attributes:
    # `runs`: how many runs to send before the server is killed, if runs are expensive.
    # `goes_on`: work continues without the node that started it, so attempts share it.

    def kill(self) -> None:
        """Kill the server, or remove the program that jobs run."""

    def revive(self) -> None:
        """Restart the server at the same address."""


class ReceivedIds(list[str]):
    """The run IDs that a server has recorded. `clear` also resets the server's record."""

    def __init__(self, run_ids: Iterable[str], forget: Callable[[], object]):
        super().__init__(run_ids)
        self._forget = forget

    def clear(self) -> None:
        self._forget()
        super().clear()


def target_names() -> list[str]:
    """Return the names of all protocols and of their additional servers."""
    return sorted({*dispatchers.names(), *(module.name for module in iter_modules(__path__))})


def target_of(protocol: str, folder: Path) -> AbstractContextManager[Target]:
    """Return a context manager that runs a protocol's target."""
    manager: AbstractContextManager[Target] = import_module(f"{__name__}.{protocol}").target(folder)
    return manager


def has_method(protocol: str, method: str) -> bool:
    """Whether the class in a protocol's module whose name ends in `Target` has a method."""
    module = import_module(f"{__name__}.{protocol}")
    (target,) = (
        value
        for name, value in vars(module).items()
        if name.endswith("Target") and value.__module__ == module.__name__
    )
    return hasattr(target, method)


def wait_for_stray_results(seconds: float = 0.2) -> None:
    """Sleep long enough for an erroneous second result to arrive."""
    time.sleep(seconds)
