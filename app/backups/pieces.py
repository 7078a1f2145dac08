"""How a backup lies in its place: chains of pieces, which say in their names what they have.

    20261224T060000Z/state-000000000000012000-001766556000000000
                    /rows-000000000000000000-000000000000012000-001766556000000000
                    /log-000000000000012000-000000000000012345-001766556060000000
                    /module-SHA256, of each plugin that was there

A chain begins with everything, and each later piece goes on where the one before ends. So it is
read without the cluster, and no file is ever changed.
"""

from __future__ import annotations

import re
import zlib
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from itertools import islice
from typing import Final, NamedTuple, Self

import msgspec

from engine.core.clock import from_datetime, rfc3339, to_datetime
from engine.core.errors import ChronosError, CorruptData
from engine.core.ids import Instant
from engine.model.archived import Archived
from engine.raft.tail import Line

STATE: Final = "state"
ROWS: Final = "rows"
LOG: Final = "log"
_BEGUN: Final = "%Y%m%dT%H%M%SZ"
_NAME: Final = re.compile(r"(\d{8}T\d{6}Z)/(state|rows|log)-(\d{18})-(\d{18})-(\d{18})")


_MODULE: Final = re.compile(r"(\d{8}T\d{6}Z)/module-([0-9a-f]{64})")
_lines = msgspec.msgpack.Decoder(list[Line])


class NotThere(ChronosError):
    """The backup does not have what is wanted; the message says what it has."""


class Piece(NamedTuple):
    """What came behind the entry `after`, up to `upto`, which is of `at_us`.

    A state has all since the beginning.
    """

    kind: str
    after: int
    upto: int
    at_us: Instant

    @property
    def name(self) -> str:
        """Of its file."""
        return f"{self.kind}-{self.after:018}-{self.upto:018}-{self.at_us:018}"


class Module(NamedTuple):
    """The module of a plugin."""

    digest: str

    @property
    def name(self) -> str:
        """Of its file."""
        return f"module-{self.digest}"


@dataclass(slots=True)
class Chain:
    """Pieces by kind, in their order; `size` is that of all together."""

    name: str
    states: list[Piece] = field(default_factory=list)
    rows: list[Piece] = field(default_factory=list)
    log: list[Piece] = field(default_factory=list)
    modules: set[str] = field(default_factory=set)
    size: int = 0

    @property
    def begun_us(self) -> Instant:
        """When it was begun, as its name says."""
        return from_datetime(datetime.strptime(self.name, _BEGUN).replace(tzinfo=UTC))

    @property
    def last_us(self) -> Instant:
        """The last moment that it has."""
        latest = (*self.states[-1:], *self.log[-1:])
        return max((one.at_us for one in latest), default=self.begun_us)

    def is_at(self, archived: Archived) -> bool:
        """Whether it ends where the log says: else somebody else went on with it."""
        latest = (*self.states[-1:], *self.log[-1:])
        rows = self.rows[-1].upto if self.rows else 0
        return rows == archived.rows and archived.through == max(
            (one.upto for one in latest), default=0
        )

    def log_behind(self, state: Piece) -> list[Piece]:
        """What can be read on from a state without a gap."""
        found, upto = [], state.upto
        for piece in self.log:
            if piece.after > upto:
                break
            if piece.upto > upto:
                found.append(piece)
                upto = piece.upto
        return found


def chain_name(begun_us: Instant) -> str:
    """Of a chain that begins now."""
    return f"{to_datetime(begun_us):{_BEGUN}}"


def chains_of(files: Iterable[tuple[str, int]]) -> list[Chain]:
    """The chains, the oldest first, from names and sizes of files; other files are passed over."""
    found: defaultdict[str, Chain] = defaultdict(lambda: Chain(""))
    for path, size in sorted(files):
        if match := _NAME.fullmatch(path):
            name, kind, *numbers = match.groups()
            chain = found[name]
            chain.name, chain.size = name, chain.size + size
            kinds = {STATE: chain.states, ROWS: chain.rows, LOG: chain.log}
            kinds[kind].append(Piece(kind, *map(int, numbers)))
        elif match := _MODULE.fullmatch(path):
            chain = found[match[1]]
            chain.name, chain.size = match[1], chain.size + size
            chain.modules.add(match[2])
    return list(found.values())


class Way(NamedTuple):
    """How a moment is reached: the state, the history up to it, and the log that follows."""

    chain: str
    state: Piece
    rows: Sequence[Piece]
    log: Sequence[Piece]

    @classmethod
    def to(cls, chains: Sequence[Chain], until_us: Instant | None = None) -> Self:
        """The way to the end of a moment, or to the latest one.

        Raises:
            NotThere: it was before the first, after the last, or while nothing could be copied.
        """
        chains = [one for one in chains if one.states]
        if not chains:
            raise NotThere("there is no backup")
        first_us, last_us = chains[0].states[0].at_us, chains[-1].last_us
        if until_us is None:
            until_us = last_us
        known = [one for one in chains if one.states[0].at_us <= until_us]
        if not known or until_us > last_us:
            raise NotThere(
                f"the backup does not cover {rfc3339(until_us)}; "
                f"choose a time from {rfc3339(first_us)} to {rfc3339(last_us)}"
            )
        chain = known[-1]
        state = [one for one in chain.states if one.at_us <= until_us][-1]
        log = chain.log_behind(state)
        reached = (log or [state])[-1]
        if reached.at_us < until_us:
            raise _gap(reached, [chain, *chains[len(known) : len(known) + 1]])
        rows = [one for one in chain.rows if one.upto <= state.upto]
        if [one.after for one in rows] != [0, *(one.upto for one in rows[:-1])] or (
            rows and rows[-1].upto != state.upto
        ):
            raise NotThere(f"files are gone from {chain.name}: the history up to {state.name}")
        return cls(chain.name, state, rows, log)


def _gap(reached: Piece, chains: Iterable[Chain]) -> NotThere:
    """Nothing could be copied for a while, such as while no node ran."""
    later = (one.at_us for chain in chains for one in chain.states if one.at_us > reached.at_us)
    then = "".join(f" and {rfc3339(at_us)}" for at_us in islice(later, 1))
    return NotThere(f"nothing was copied between {rfc3339(reached.at_us)}{then}: name one of these")


def packed(lines: Sequence[Line]) -> bytes:
    """Entries of the log as a piece."""
    return zlib.compress(msgspec.msgpack.encode(lines), level=1)


def unpacked(data: bytes, name: str) -> list[Line]:
    """Read them back.

    Raises:
        CorruptData: they are not as they were written.
    """
    try:
        return _lines.decode(zlib.decompress(data))
    except (zlib.error, msgspec.MsgspecError) as error:
        raise CorruptData(f"{name} is damaged: {error}") from error
