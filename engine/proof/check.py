"""Verifies an export of the audit log without access to the cluster.

The export consists of blocks, each with the hashes that its records had when they were written.
These show which record differs. If the hashes were changed as well, the next signed tree head no
longer matches.
"""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Collection, Iterable, Iterator, Sequence
from difflib import SequenceMatcher
from typing import Final

import msgspec

from engine.core.value import Value
from engine.proof.amendments import ACCEPT_ERASURES_HINT, Amendments, restart_faults
from engine.proof.head import AuditHead, fingerprint
from engine.proof.merkle import Frontier, root_of
from engine.proof.record import (
    BLOCK,
    ERASED,
    AuditRecord,
    count_records,
    leaf_of,
    record_range,
    split_hashes,
    without_contents,
)

FORMAT: Final = "chronos audit proof 1"
NAMED_MAX: Final = 20


class Preface(Value, frozen=True, kw_only=True):
    """The first line of an audit export, which omits the first `after` records.

    `strays` counts the rows that have no position in the log, and so are in no block.
    """

    format: str
    after: int = 0
    heads: tuple[AuditHead, ...] = ()
    strays: int = 0


class Block(Value, frozen=True, kw_only=True):
    """A later line of an audit export: records from number `first`, with hashes in base64.

    A record that the exporting user may not see is None, and is represented only by its hash.
    `withheld` has the IDs of the records whose contents have a password, and are only a hash.
    """

    first: int
    hashes: str
    records: tuple[AuditRecord | None, ...]
    withheld: frozenset[str] = frozenset()


class VerifiedPrefix(Value, frozen=True, kw_only=True):
    """The Merkle tree of the first `size` audit records, which were verified earlier.

    `size` is a whole number of blocks.
    """

    size: int
    parts: tuple[str, ...]

    @property
    def frontier(self) -> Frontier:
        """The verified part of the Merkle tree, ready to be extended."""
        return Frontier(self.size, map(bytes.fromhex, self.parts))


class Checker:
    """Verifies an audit log export line by line.

    Attributes:
        errors: the errors found.
        unverified: what the export can neither prove nor disprove; set by `end`.
        signed: the number of records that the last valid tree head covers.
        frontier: the Merkle tree of all records so far.

    Args:
        checkpoint: an earlier verification, if the export continues after it.
        keys: the fingerprints of the trusted signing keys; if empty, any key is accepted.
        earlier: an earlier verification, if the export contains those records again.
    """

    def __init__(
        self,
        checkpoint: VerifiedPrefix | None = None,
        keys: Collection[str] = (),
        *,
        earlier: VerifiedPrefix | None = None,
    ):
        self.errors: list[str] = []
        self.unverified: list[str] = []
        self.checkpoint = checkpoint
        self.frontier = checkpoint.frontier if checkpoint else Frontier()
        self.remembered = checkpoint
        self.signed = self.heads = self.erased = 0
        self.keys: dict[str, str] = {}
        self._trusted = keys
        self._earlier = earlier
        self._heads: Iterator[AuditHead] = iter(())
        self._head: AuditHead | None = None
        self._has_preface = False
        self._is_broken = False
        self._last = "the beginning"
        self._boundary = checkpoint
        self._amendments = Amendments()
        self._hidden = self._anonymous = 0
        self._first_anonymous: list[str] = []
        self._withheld: list[str] = []
        self._named_people: set[str] = set()

    def add_line(self, line: bytes) -> None:
        """Verify the next line of the audit export.

        Raises:
            ValueError: the line is not part of an audit export.
        """
        if not self._has_preface:
            self._begin(_PREFACES.decode(line))
            return
        self._check(_BLOCKS.decode(line))

    def end(self) -> None:
        """Finish verification with the checks that need the whole export.

        Raises:
            ValueError: the export is empty.
        """
        if not self._has_preface:
            raise ValueError("the export is empty")
        if self._head is not None:
            size = max(head.size for head in (self._head, *self._heads))
            self._add_error(
                f"the log ends {count_records(size - self.frontier.size)} early, after "
                f"{self._last}: the signature covers {size}"
            )
        if self._earlier is not None and self.frontier.size < self._earlier.size:
            self._add_error(f"{self._earlier.size} records were verified before: some are missing")
        if self._trusted and not self.keys:
            self._add_error("nothing is signed by any of the given keys")
        amendments = self._amendments
        self.erased = amendments.erased
        self.errors += [
            *amendments.errors(self._named_people),
            *restart_faults(amendments.restarts),
        ]
        if not self._hidden:
            self.errors += amendments.unexplained_changes()
        self.unverified = list(self._unverified_notes())

    def _unverified_notes(self) -> Iterator[str]:
        size, skipped = self.frontier.size, self.checkpoint.size if self.checkpoint else 0
        if skipped:
            yield f"records 1 to {skipped} were verified earlier and were not read again"
        if (first := max(self.signed, skipped) + 1) <= size:
            reason = "no signature matches" if self._is_broken else "no signature yet covers"
            yield f"{reason} {record_range(first, size)}, so changes there may go unnoticed"
        if self._hidden:
            yield f"the exporter may see only the hashes of {count_records(self._hidden)} (hidden)"
            for text in self._amendments.unexplained_changes():
                yield f"{text}, unless a hidden record accounts for it"
        if count := len(self._withheld):
            yield (
                f"the export has only a hash of the contents of {count_records(count)}"
                f" with a password: {_listed(self._withheld, count)}"
            )
        if self._anonymous:
            yield (
                "the proof does not cover the actor and address of "
                f"{count_records(self._anonymous)} from an earlier release: "
                f"{_listed(self._first_anonymous, self._anonymous)}"
            )
        if records := dict.fromkeys(blank.record for blank in self._amendments.unproven):
            yield (
                "an erasure by an earlier release did not list its records, so it cannot prove "
                f"that it blanked these: {', '.join(records)}; {ACCEPT_ERASURES_HINT}"
            )

    # Tree heads

    def _begin(self, preface: Preface) -> None:
        if preface.format != FORMAT:
            raise ValueError(f"the export's format is {preface.format[:60]!r}, not {FORMAT!r}")
        if preface.after != self.frontier.size:
            raise ValueError(
                f"the export begins after audit record {preface.after}, but must begin after "
                f"record {self.frontier.size}"
            )
        self._has_preface = True
        self.errors += stray_faults(preface.strays)
        self._heads = iter(sorted(preface.heads, key=lambda head: head.size))
        self._next_head()
        self._verify_current_heads()

    def _next_head(self) -> None:
        """Advance to the audit log's next Merkle tree head that has a valid signature."""
        self._head = None
        for head in self._heads:
            if head.size < self.frontier.size:
                continue
            if not head.has_valid_signature:
                self._add_error(
                    f"the signature of the tree head for {count_records(head.size)} is invalid"
                )
                continue
            if head.key not in self.keys:
                self.keys[head.key] = key_fingerprint = fingerprint(head.key)
                if self._trusted and key_fingerprint not in self._trusted:
                    self._add_error(
                        f"the log was signed by the key {key_fingerprint}, which is not one of the "
                        "given keys"
                    )
            self._head = head
            return

    def _verify_current_heads(self) -> None:
        """Compare the audit Merkle tree's root with every signed tree head of its size."""
        while self._head is not None and self._head.size == self.frontier.size:
            head = self._head
            self.heads += 1
            if self.frontier.root.hex() == head.root:
                self.signed = head.size
                if not self.errors:
                    self.remembered = self._boundary
            elif not self._is_broken:
                self._is_broken = True  # no later head can match either
                self._add_error(
                    f"the signature does not match {record_range(self.signed + 1, head.size)}: "
                    "the stored hashes were changed too"
                )
            self._next_head()

    # Records

    def _check(self, block: Block) -> None:
        if block.first != self.frontier.size:
            self._add_error(f"the export lacks {record_range(self.frontier.size + 1, block.first)}")
            self._is_broken = True
        written = split_hashes(b64decode(block.hashes))
        self.errors += differences(block.records, written, block.first)
        for record in block.records:
            if record is None:
                self._hidden += 1
                continue
            self._last = f"record {record.id}"
            if not record.who_salt:
                self._anonymous += 1
                if self._anonymous <= NAMED_MAX:
                    self._first_anonymous.append(record.id)
            elif not record.who_salt.startswith(ERASED):
                self._named_people.add(record.person)
            if record.id in block.withheld and record == without_contents(record):
                self._withheld.append(record.id)
                # It was not erased, so no erasure needs to account for it.
                self._amendments.add_record(msgspec.structs.replace(record, what_salt=""))
            else:
                self._amendments.add_record(record)
        self._add_leaves(written)

    def _add_leaves(self, leaves: Sequence[bytes]) -> None:
        """Add leaf hashes to the Merkle tree, verifying each signed tree head as it is reached."""
        frontier, head = self.frontier, self._head
        is_whole = len(leaves) == BLOCK and frontier.size % BLOCK == 0
        if is_whole and (head is None or head.size >= frontier.size + BLOCK):
            frontier.add(root_of(leaves), BLOCK)
            self._pass_block()
        else:
            for leaf in leaves:
                frontier.add(leaf)
                self._pass_block()

    def _pass_block(self) -> None:
        if self.frontier.size % BLOCK == 0:
            parts = tuple(part.hex() for part in self.frontier.parts)
            self._boundary = VerifiedPrefix(size=self.frontier.size, parts=parts)
            earlier = self._earlier
            if earlier and earlier.size == self.frontier.size and earlier != self._boundary:
                self._add_error(f"the first {earlier.size} records are not those verified before")
        self._verify_current_heads()

    def _add_error(self, text: str) -> None:
        self.errors.append(text)


def differences(
    records: Sequence[AuditRecord | None], written: Sequence[bytes], first: int
) -> Iterator[str]:
    """Yield a message for each audit record in a block that was changed, moved, added or removed.

    Args:
        records: the records as they are now; None for a hidden one.
        written: their hashes at the time they were written.
        first: the number of records before the block.
    """
    if None in records and len(records) != len(written):
        yield (
            f"found {count_records(len(records))} in place of "
            f"{record_range(first + 1, first + len(written))}; "
            "verify as an administrator of all namespaces to see which differ"
        )
        return
    leaves = [
        written[index] if record is None else leaf_of(record)
        for index, record in enumerate(records)
    ]
    if leaves == written:
        return
    original, present = set(written), set(leaves)
    matcher = SequenceMatcher(None, written, leaves, autojunk=False)
    for tag, old_start, old_end, start, end in matcher.get_opcodes():
        if tag == "equal":
            continue
        removed = [index for index in range(old_start, old_end) if written[index] not in present]
        new = sum(leaf not in original for leaf in leaves[start:end])
        change = (
            "added" if not removed else "changed" if new <= len(removed) else "changed or added"
        )
        for index in range(start, end):
            description = (
                "is out of order or repeated" if leaves[index] in original else f"was {change}"
            )
            yield f"{_name(records[index])} {description}"
        # Only the hash of a removed record is left, so it is named by its number and a neighbor.
        near = f", after {_name(records[end - 1])}" if end else ""
        for index in removed[new:]:
            yield f"record number {first + index + 1} was removed{near}"


def stray_faults(count: int) -> list[str]:
    """Return an error if any audit rows have no position in the log."""
    return [f"found {count_records(count)} without a position in the log"] if count else []


def check(lines: Iterable[bytes], checker: Checker) -> Checker:
    """Verify all lines of an audit export, and return the checker with its results.

    Raises:
        ValueError: a line is not part of an audit export.
    """
    for line in lines:
        if line.strip():
            checker.add_line(line)
    checker.end()
    return checker


def _listed(records: Sequence[str], count: int) -> str:
    """Format the first IDs of `count` records for a message."""
    more = f" and {count - NAMED_MAX:,} more" if count > NAMED_MAX else ""
    return ", ".join(records[:NAMED_MAX]) + more


def _name(record: AuditRecord | None) -> str:
    return f"record {record.id}" if record is not None else "a hidden record"


_PREFACES: Final = msgspec.json.Decoder(Preface)
_BLOCKS: Final = msgspec.json.Decoder(Block)
