"""Storage layout of a backup: chains of files (pieces) whose names describe their content.

    20261224T060000Z/state-000000000000012000-001766556000000000
                    /rows-000000000000000000-000000000000012000-001766556000000000
                    /log-000000000000012000-000000000000012345-001766556060000000
                    /module-SHA256, one for each plugin
                    /code-NAMESPACE-SHA256, one for each version of a job's code
                    /keys-VERSION, the file `secrets.key`, encrypted for the recovery key
                    /cluster-LOG_ID, the identity and members of the cluster that wrote the chain

A chain starts with a full copy, and each later piece continues where the previous one ends. A
backup can therefore be read without the cluster, and only the list of members is ever modified.
The files of runs are beside the chains; see `stored_results.py`.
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
from engine.model.backup_progress import BackupProgress
from engine.raft.tail import Line, Tail

STATE: Final = "state"
ROWS: Final = "rows"
LOG: Final = "log"
_BEGUN: Final = "%Y%m%dT%H%M%SZ"
_NAME: Final = re.compile(r"(\d{8}T\d{6}Z)/(state|rows|log)-(\d{18})-(\d{18})-(\d{18})")


_MODULE: Final = re.compile(r"(\d{8}T\d{6}Z)/module-([0-9a-f]{64})")
_CODE: Final = re.compile(r"(\d{8}T\d{6}Z)/code-([^/]+)-([0-9a-f]{64})")
_KEYS: Final = re.compile(r"(\d{8}T\d{6}Z)/keys-([0-9a-f]+)")
_IDENTITY: Final = re.compile(r"(\d{8}T\d{6}Z)/cluster-(\w+)")
_lines = msgspec.msgpack.Decoder(list[Line])


class NotInBackup(ChronosError):
    """Raised when a backup does not cover a requested time. The message says what it covers."""


class Piece(NamedTuple):
    """One file of a backup, covering log entries (`after`, `upto`] and ending at `at_us`.

    A state piece is a full snapshot, and so covers everything from the first entry.
    """

    kind: str
    after: int
    upto: int
    at_us: Instant

    @property
    def name(self) -> str:
        """File name of this part of a backup."""
        return f"{self.kind}-{self.after:018}-{self.upto:018}-{self.at_us:018}"


class Module(NamedTuple):
    """A plugin's WebAssembly module stored in a backup, identified by its digest."""

    digest: str

    @property
    def name(self) -> str:
        """File name of this module in a backup chain."""
        return f"module-{self.digest}"


class PackedCode(NamedTuple):
    """The code of a job, stored in a backup."""

    namespace: str
    digest: str

    @property
    def name(self) -> str:
        return f"code-{self.namespace}-{self.digest}"


class SealedKeys(NamedTuple):
    """A version of the file `secrets.key`, which only the recovery key opens."""

    version: str

    @property
    def name(self) -> str:
        return f"keys-{self.version}"


class Identity(NamedTuple):
    """The file with the `Membership` of the cluster that wrote a chain."""

    log_id: str

    @property
    def name(self) -> str:
        return f"cluster-{self.log_id}"


@dataclass(slots=True)
class Chain:
    """A backup chain: its files in order, by kind. `size` is their total in bytes."""

    name: str
    states: list[Piece] = field(default_factory=list)
    rows: list[Piece] = field(default_factory=list)
    log: list[Piece] = field(default_factory=list)
    modules: set[str] = field(default_factory=set)
    code: set[PackedCode] = field(default_factory=set)
    keys: set[SealedKeys] = field(default_factory=set)
    size: int = 0
    log_id: str = ""
    """Identifies the Raft log that it copies. Chains of older releases have none."""

    @property
    def begun_us(self) -> Instant:
        """The time at which this backup chain was started, parsed from its name."""
        return from_datetime(datetime.strptime(self.name, _BEGUN).replace(tzinfo=UTC))

    @property
    def last_us(self) -> Instant:
        """The latest point in time that this backup chain covers."""
        latest = (*self.states[-1:], *self.log[-1:])
        return max((piece.at_us for piece in latest), default=self.begun_us)

    def plan(self, until_us: Instant | None = None) -> RestorePlan | None:
        """Plan a restore from this chain alone. Return None if it lacks files for that."""
        try:
            return RestorePlan.up_to([self], until_us)
        except NotInBackup:
            return None

    def resume(self, recorded: BackupProgress, tail: Tail) -> BackupProgress | None:
        """Return the progress at this chain's end, or None if it is no complete copy of this log.

        A leader may have uploaded more than it recorded. The last file then has the time of the
        same entry in this node's log.
        """
        if (plan := self.plan()) is None:
            return None
        last = plan.end
        rows = self.rows[-1].upto if self.rows else 0
        is_recorded = (self.name, last.upto) == (recorded.chain, recorded.through)
        if rows > last.upto or not (is_recorded or tail.time_at(last.upto) == last.at_us):
            return None
        return msgspec.structs.replace(
            recorded, chain=self.name, through=last.upto, through_us=last.at_us, rows=rows
        )

    def log_after(self, state: Piece) -> list[Piece]:
        """Return the backup's Raft log files that follow a snapshot without a gap."""
        pieces, upto = [], state.upto
        for piece in self.log:
            if piece.after > upto:
                break
            if piece.upto > upto:
                pieces.append(piece)
                upto = piece.upto
        return pieces


def chain_name(begun_us: Instant) -> str:
    """Return the name for a backup chain that starts at the given time."""
    return f"{to_datetime(begun_us):{_BEGUN}}"


def chains_of(files: Iterable[tuple[str, int]]) -> list[Chain]:
    """Group (name, size) pairs into backup chains, oldest first, ignoring other files."""
    chains: defaultdict[str, Chain] = defaultdict(lambda: Chain(""))
    for path, size in sorted(files):
        if match := _NAME.fullmatch(path):
            name, kind, *numbers = match.groups()
            chain = chains[name]
            chain.name, chain.size = name, chain.size + size
            kinds = {STATE: chain.states, ROWS: chain.rows, LOG: chain.log}
            kinds[kind].append(Piece(kind, *map(int, numbers)))
        elif match := _MODULE.fullmatch(path):
            chain = chains[match[1]]
            chain.name, chain.size = match[1], chain.size + size
            chain.modules.add(match[2])
        elif match := _CODE.fullmatch(path):
            chain = chains[match[1]]
            chain.name, chain.size = match[1], chain.size + size
            chain.code.add(PackedCode(match[2], match[3]))
        elif match := _KEYS.fullmatch(path):
            chain = chains[match[1]]
            chain.name = match[1]
            chain.keys.add(SealedKeys(match[2]))
        elif match := _IDENTITY.fullmatch(path):
            chain = chains[match[1]]
            chain.name, chain.log_id = match.groups()
    return list(chains.values())


class RestorePlan(NamedTuple):
    """The backup files to restore: a snapshot, the history up to it, and the later Raft log."""

    chain: str
    state: Piece
    rows: Sequence[Piece]
    log: Sequence[Piece]

    @property
    def end(self) -> Piece:
        """The file with the last log entry that can be restored."""
        return self.log[-1] if self.log else self.state

    @classmethod
    def up_to(cls, chains: Sequence[Chain], until_us: Instant | None = None) -> Self:
        """Plan a restore up to and including a point in time, by default the latest.

        Raises:
            NotInBackup: the time is before the first backup, after the last one, or in a gap.
        """
        chains = [chain for chain in chains if chain.states]
        if not chains:
            raise NotInBackup("there is no backup to restore at this location")
        first_us, last_us = chains[0].states[0].at_us, chains[-1].last_us
        if until_us is None:
            until_us = last_us
        started = [chain for chain in chains if chain.states[0].at_us <= until_us]
        if not started or until_us > last_us:
            raise NotInBackup(
                f"the backup does not cover {rfc3339(until_us)}; "
                f"choose a time from {rfc3339(first_us)} to {rfc3339(last_us)}"
            )
        chain = started[-1]
        state = [piece for piece in chain.states if piece.at_us <= until_us][-1]
        log = chain.log_after(state)
        reached = (log or [state])[-1]
        if reached.at_us < until_us:
            raise _gap_error(reached, [chain, *chains[len(started) : len(started) + 1]])
        rows = [piece for piece in chain.rows if piece.upto <= state.upto]
        if [piece.after for piece in rows] != [0, *(piece.upto for piece in rows[:-1])] or (
            rows and rows[-1].upto != state.upto
        ):
            raise NotInBackup(
                f"backup chain {chain.name} is missing files of the history up to {state.name}"
            )
        return cls(chain.name, state, rows, log)


def _gap_error(reached: Piece, chains: Iterable[Chain]) -> NotInBackup:
    """Return the error for a time in a gap of the backup, such as while no node was running."""
    later = (
        state.at_us for chain in chains for state in chain.states if state.at_us > reached.at_us
    )
    then = "".join(f" and {rfc3339(at_us)}" for at_us in islice(later, 1))
    return NotInBackup(
        f"nothing was copied between {rfc3339(reached.at_us)}{then}: choose one of these times"
    )


def pack_entries(lines: Sequence[Line]) -> bytes:
    """Serialize and compress log entries into the content of a backup piece."""
    return zlib.compress(msgspec.msgpack.encode(lines), level=1)


def unpack_entries(data: bytes, name: str) -> list[Line]:
    """Decode the log entries in a backup piece.

    Raises:
        CorruptData: the piece is damaged.
    """
    try:
        return _lines.decode(zlib.decompress(data))
    except (zlib.error, msgspec.MsgspecError) as error:
        raise CorruptData(f"the backup file {name} is damaged: {error}") from error
