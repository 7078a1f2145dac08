"""Checks a node's own audit log for tampering, with the same rules as the proof verifier.

The database hashes the rows. Python reads only those that differ, were amended or amend others.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from hashlib import sha256
from typing import Any, Final

import msgspec

from engine.history.audit.export import count_strays, select_rows
from engine.history.audit.leaves import HAS_ACTOR, LOGGED, RECORD
from engine.history.audit.tree import BLOCKS_AT_ONCE, AuditPosition, AuditTreeSnapshot
from engine.history.readable import Readable, fetch_all
from engine.proof.amendments import Amendments, Blank, restart_faults
from engine.proof.check import differences, stray_faults
from engine.proof.merkle import root_of
from engine.proof.record import (
    BLOCK,
    ERASED,
    ERASURE,
    RESOLUTION,
    TIME_SET,
    AuditRecord,
    split_hashes,
)

NAMED_MAX: Final = 3
_COLUMNS: Final = f"""leaf, CASE WHEN starts_with(who_salt, '{ERASED}')
    OR starts_with(what_salt, '{ERASED}') OR epoch_us(recorded_at) IS DISTINCT FROM {LOGGED}
    OR action IN ('{ERASURE}', '{TIME_SET}', '{RESOLUTION}') THEN {RECORD} END"""
_RECORDS: Final = msgspec.json.Decoder(AuditRecord)


class AuditScan:
    """One verification pass over all audit records, in steps of bounded size.

    Attributes:
        named: the first few problems found.
        count: the total number of problems.
        restarts: the reports that signing was restarted; they are not counted as problems.
        unproven: what an earlier release's erasure may have blanked; see `Amendments`.
    """

    def __init__(self, history: Readable):
        self.named: list[str] = []
        self.restarts: list[str] = []
        self.unproven: list[Blank] = []
        self.count = 0
        self._history = history
        self._amendments = Amendments()
        self._digest = sha256()
        self._block = 0

    @property
    def digest(self) -> str:
        """A hash of the audit log problems found, which changes only if more is tampered with."""
        return self._digest.hexdigest()[:32]

    def step(self, grown: AuditTreeSnapshot) -> bool:
        """Verify the next blocks of audit records, and return whether the pass is complete."""
        first, last = self._block, min(self._block + BLOCKS_AT_ONCE, grown.blocks)
        is_last = last == grown.blocks
        # The last step reads to the very end, so that it sees an erasure made during the pass.
        with self._history.cursor() as db:
            end = None if is_last else grown.end_of(last - 1)
            rows = select_rows(db, _COLUMNS, grown.end_of(first - 1), end)
            strays = count_strays(db) if is_last else 0
        offset = 0
        for block in range(first, last + is_last):
            is_full = block < grown.blocks
            begun, end = offset, grown.end_of(block) if is_full else grown.last
            while offset < len(rows) and rows[offset][:2] <= end:
                offset += 1
            written = split_hashes(grown.hashes_of(block)) if is_full else list(grown.tail)
            self._compare(rows[begun:offset], written, block, grown.end_of(block - 1), end)
            start = block * BLOCK
            if is_full and root_of(written) != grown.subtree(start, start + BLOCK):
                self._add([f"the hashes of records {start + 1} to {start + BLOCK} were changed"])
        for row in rows:
            if row[3] is not None:
                self._amendments.add_record(_RECORDS.decode(row[3]))
        self._block = last
        if is_last:
            amendments = self._amendments
            problems = amendments.errors(self._still_named([*amendments.doubtful]))
            self._add([*stray_faults(strays), *problems, *amendments.unexplained_changes()])
            self.restarts = restart_faults(amendments.restarts)
            self.unproven = amendments.unproven
        return is_last

    def _still_named(self, people: list[str]) -> set[str]:
        """Return those of `people` who have an audit record whose actor was not erased."""
        if not people:
            return set()
        rows = fetch_all(
            self._history,
            "SELECT DISTINCT person FROM audit "  # noqa: S608  # trusted SQL
            f"WHERE person IN (SELECT unnest(?::VARCHAR[])) AND {HAS_ACTOR}",
            [people],
        )
        return {person for (person,) in rows}

    def _compare(
        self,
        rows: Sequence[Any],
        written: list[bytes],
        block: int,
        before: AuditPosition,
        end: AuditPosition,
    ) -> None:
        leaves = [row[2] for row in rows]
        if leaves == written:
            return
        with self._history.cursor() as db:
            records = [_RECORDS.decode(row[2]) for row in select_rows(db, RECORD, before, end)]
        self._add(differences(records, written, block * BLOCK))
        self._digest.update(b"".join(sorted(set(leaves).difference(written))))

    def _add(self, problems: Iterable[str]) -> None:
        for problem in problems:
            self.count += 1
            self._digest.update(problem.encode())
            if len(self.named) < NAMED_MAX:
                self.named.append(problem)
