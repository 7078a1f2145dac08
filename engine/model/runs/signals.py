"""The signals that end a process before it can say why."""

from __future__ import annotations

from typing import Final

_KILLING_SIGNALS: Final = {4: "SIGILL", 9: "SIGKILL", 11: "SIGSEGV", 15: "SIGTERM", 24: "SIGXCPU"}
"""A program prints its reason before `SIGABRT`, and some exit with the statuses of `SIGHUP` and
`SIGINT` by choice, so those are left out."""


def killing_signal(exit_status: int | None) -> str:
    """Return the name of the signal for which a shell reports an exit status, or "".

    >>> killing_signal(137), killing_signal(1)
    ('SIGKILL', '')
    """
    return _KILLING_SIGNALS.get((exit_status or 0) - 128, "")
