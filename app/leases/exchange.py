"""What workers and nodes tell each other, as JSON."""

from __future__ import annotations

from typing import Final

import msgspec

from engine.core.ids import ExecutionId
from engine.dispatch.commands import Order, Ran

CLAIM_MAX: Final = 500
REPORT_MAX: Final = 500
"""So many results, and so many pieces of output, are taken at once."""
WAIT_S_MAX: Final = 20.0


class Held(msgspec.Struct, frozen=True, array_like=True):
    """An attempt that a worker has in its hands."""

    execution_id: ExecutionId
    attempt: int


class Register(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A process takes a worker's name."""

    session: str
    labels: dict[str, str]
    version: str = ""
    places: int = 1


class Claim(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A worker asks for up to `most` runs, and waits for so long if there are none.

    `turn` numbers its claims; one whose answer was lost is asked again under its number. `holds`
    is what it runs, as of the entry `index` of the log. A claim that holds attempts, requests none
    and does not wait renews the leases of those attempts.
    """

    session: str
    turn: int
    most: int = 1
    wait_s: float = 0.0
    index: int = 0
    holds: tuple[Held, ...] = ()


class Handed(msgspec.Struct, frozen=True):
    """What a worker is to run, and what of that which it runs it is to end.

    `turn` is the number of its next claim. `fenced` lists the orders, or the attempts of a renewal,
    that another worker could repeat. The cluster does not reassign them until `lease_s` seconds
    after the request arrived.
    """

    index: int
    turn: int
    orders: tuple[Order, ...] = ()
    stop: tuple[Held, ...] = ()
    fenced: tuple[Held, ...] = ()
    lease_s: float = 0.0


class Ended(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A command that is over, after so many microseconds."""

    execution_id: ExecutionId
    attempt: int
    took_us: int
    ran: Ran


class Wrote(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """What a running command wrote since the last report."""

    execution_id: ExecutionId
    attempt: int
    text: str


class Report(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """What became of a worker's commands; nothing where it only says that it is there."""

    ended: tuple[Ended, ...] = ()
    wrote: tuple[Wrote, ...] = ()


class Taken(msgspec.Struct, frozen=True):
    """How many of them came too late to count."""

    late: int = 0
