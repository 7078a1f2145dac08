"""Adapts PySyncObj for Chronos: its pinned version, its clock and its state names.

This package relies on private names of one exact version, so the version is checked at import. A
subclass accesses the library's `__name` as `_SyncObj__name`. Where subclassing is not enough, a
module global is replaced below, with the reason.
"""

from __future__ import annotations

import _socket
import io
import logging
import pickle
import socket
from typing import Any, Final, NoReturn

import pysyncobj.pickle
import pysyncobj.syncobj
import pysyncobj.version
from pysyncobj.node import TCPNode

from engine.core.errors import ChronosError

PINNED: Final = "0.3.17"
if pysyncobj.version.VERSION != PINNED:
    raise ImportError(
        f"pysyncobj {PINNED} is required, because Chronos overrides internals of that version"
    )

FOLLOWER, CANDIDATE, LEADER = 0, 1, 2
ROLES: Final = {FOLLOWER: "follower", CANDIDATE: "candidate", LEADER: "leader"}
REGULAR, NO_OP, MEMBERSHIP = b"\x00", b"\x01", b"\x02"  # first byte of a log entry

SyncObj = pysyncobj.syncobj.SyncObj
Node = TCPNode
Entry = tuple[bytes, int, int]  # command, index, term

log = logging.getLogger("chronos.raft")


class Fatal(ChronosError):
    """The node cannot continue without risking Raft's guarantees, so it stops and reports why."""


class Damaged(Fatal):
    """A Raft file is corrupt or missing; the node must quarantine its files and start over."""


class DiskFault(Fatal):
    """A disk write failed. Nothing more is written, as the kernel may have dropped the data."""

    lacks_descriptors = False
    """Whether the cause was the limit of open files, and not the disk."""


def now() -> float:
    """Return PySyncObj's monotonic clock in seconds; simulations can replace that clock."""
    return float(pysyncobj.syncobj.monotonicTime())


class _NoGlobals(pickle.Unpickler):
    """An unpickler that allows only plain values, to prevent remote code execution (S1).

    The library unpickles data before it validates anything.
    """

    def find_class(self, module: str, name: str) -> NoReturn:
        raise pickle.UnpicklingError(
            f"pickled Raft data refers to {module}.{name}, but loading classes and "
            "functions is forbidden"
        )


def _loads(data: bytes) -> Any:
    return _NoGlobals(io.BytesIO(pysyncobj.pickle.to_bytes(data))).load()


# Chronos pickles nothing: frames are msgpack, and commands and snapshots are bytes. If some library
# code still unpickles, it gets plain values or an error, never a global.
pysyncobj.pickle.loads = _loads
pysyncobj.pickle.load = lambda file: _NoGlobals(file).load()
# The library's notifier pipe is never closed and raises when full, so `poller.py` replaces it.
pysyncobj.syncobj.PIPE_NOTIFIER_ENABLED = False
# The library replaces `inet_ntop` with a Windows function that fails on other systems; undo that.
socket.inet_ntop = _socket.inet_ntop
