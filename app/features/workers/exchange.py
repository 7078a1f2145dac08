"""The JSON messages that workers and nodes exchange."""

from __future__ import annotations

from typing import Final

import msgspec
from msgspec import UNSET, UnsetType

from engine.core.ids import ExecutionId
from engine.dispatch.commands import Order, Ran
from engine.logs.store import Piece
from engine.model.machine import Machine

CLAIM_MAX: Final = 500
REPORT_MAX: Final = 500
"""Maximum number of results, and of output chunks, in one worker report."""
WAIT_S_MAX: Final = 20.0


class HeldAttempt(msgspec.Struct, frozen=True, array_like=True):
    """An attempt that a worker is currently running."""

    execution_id: ExecutionId
    attempt: int


class Register(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A process's request to register under a worker name.

    `holds` lists the attempts that it has taken over from the previous process.
    """

    session: str
    labels: dict[str, str]
    version: str = ""
    places: int = 1
    machine: Machine | UnsetType = UNSET
    holds: tuple[HeldAttempt, ...] | UnsetType = UNSET


class Claim(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A worker's request for up to `most` runs, which waits up to `wait_s` seconds for one.

    `turn` numbers the worker's claims. A claim whose response was lost is repeated with the same
    number. `holds` lists the attempts that the worker is running, as of Raft log entry `index`. A
    claim that holds attempts, requests none and does not wait renews the leases of those attempts.
    One that requests none but waits gets the runs that need no slot.
    """

    session: str
    turn: int
    most: int = 1
    wait_s: float = 0.0
    index: int = 0
    holds: tuple[HeldAttempt, ...] = ()


class AdoptedHost(msgspec.Struct, frozen=True):
    """The machine whose crontabs a worker must report. They are reported anew for each adoption."""

    host: str
    root: str
    adopted_us: int


class ClaimResponse(msgspec.Struct, frozen=True):
    """The response to a worker's claim: the runs to start and the attempts to stop.

    `turn` is the number for the worker's next claim. `fenced` lists the assigned runs, or the
    attempts of a renewal, that another worker could repeat. The cluster does not reassign them
    until `lease_s` seconds after the request arrived. `nodes` has the URLs of the current members.
    """

    index: int
    turn: int
    orders: tuple[Order, ...] = ()
    stop: tuple[HeldAttempt, ...] = ()
    fenced: tuple[HeldAttempt, ...] = ()
    lease_s: float = 0.0
    nodes: tuple[str, ...] = ()
    adoption: AdoptedHost | None = None


class FinishedCommand(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The result of a command that a worker has finished, and its duration in microseconds."""

    execution_id: ExecutionId
    attempt: int
    took_us: int
    ran: Ran


class CommandOutput(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The output of a running command since the worker's last report."""

    execution_id: ExecutionId
    attempt: int
    text: str


class Report(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A worker's report of results and output. An empty one only signals that it is alive."""

    ended: tuple[FinishedCommand, ...] = ()
    wrote: tuple[CommandOutput, ...] = ()


class LogUpload(msgspec.Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """Pieces of a worker's log files, and the number of logs that it deleted for lack of space."""

    pieces: list[Piece]
    dropped: int = 0


class LogUploadResponse(msgspec.Struct, frozen=True):
    """For each piece, the size of the node's copy of its file, or -1 if it needs no more of it."""

    sizes: list[int]


class ReportResponse(msgspec.Struct, frozen=True):
    """The response to a worker's report: how many items arrived too late to be recorded."""

    late: int = 0
