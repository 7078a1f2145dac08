"""A record of the audit as the tree has it: bytes that are equal on every node.

What tells of people stands beside the record. In the record itself are hashes of it, made with
random salts: once a salt is gone, nobody can find out what was hashed, and the record still holds.
`engine/history/audit_leaves.py` computes the same inside the database.
"""

from __future__ import annotations

from hashlib import sha256
from typing import Final

import msgspec

from engine.proof.merkle import leaf_hash

VERSION: Final = "chronos audit 1"
ERASED: Final = "="
"""Begins what stands in the place of a salt that was erased: the hash that was made with it."""
ERASURE: Final = "erase_person"
TIME_SET: Final = "set_time_back"
SIGNING: Final = "sign_audit"
RESOLUTION: Final = "resolve_audit_alarm"
REDACTED_COPY: Final = "add_redacted_copy"
"""Holds the contents of the blanked record `copy_of`, without the person who was erased."""
RESTARTED: Final = "signing restarted"
"""The result of a resolution that gives up the earlier signatures."""
BLOCK: Final = 256
"""Records in a full block of the tree; a power of two."""
HASH_BYTES: Final = 32


class AuditRecord(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """One record, in the order of an export; see the table `audit` of the schema.

    `logged_us` is the time that the log had; `recorded_us` is another where that was set right.
    Without `who_salt`, as before the tree was, nothing binds the record to `actor` and `address`.
    """

    index: int
    position: int
    logged_us: int
    recorded_us: int
    action: str
    outcome: str
    namespace: str
    times: int
    person: str
    who_salt: str
    actor: str
    address: str
    what_salt: str
    target: str
    detail: str
    changes: str

    @property
    def id(self) -> str:
        """Its place in the log, by which it is known."""
        return f"{self.index}-{self.position}"


def leaf_of(record: AuditRecord) -> bytes:
    """The hash with which a record stands in the tree."""
    who = _bound(record.who_salt, record.actor, record.address) if record.who_salt else ""
    what = _bound(record.what_salt, record.target, record.detail, record.changes)
    parts = (
        *(VERSION, str(record.index), str(record.position), str(record.logged_us)),
        *(record.action, record.outcome, record.namespace, str(record.times)),
        *(record.person, who, what),
    )
    return leaf_hash(framed(*parts))


def count_records(count: int) -> str:
    """A number of records in words.

    >>> count_records(1), count_records(2000)
    ('1 record', '2,000 records')
    """
    return f"{count:,} record{'' if count == 1 else 's'}"


def record_range(first: int, last: int) -> str:
    """Records by their numbers, which start at 1.

    >>> record_range(3, 3), record_range(3, 5)
    ('record number 3', 'records 3 to 5')
    """
    return f"record number {first}" if first == last else f"records {first} to {last}"


def split_hashes(data: bytes) -> list[bytes]:
    """The hashes of a block, which are stored back to back."""
    return [data[at : at + HASH_BYTES] for at in range(0, len(data), HASH_BYTES)]


def _bound(salt: str, *parts: str) -> str:
    """The hash of what may be erased."""
    if salt.startswith(ERASED):
        return salt[1:]
    return sha256(framed(salt, *parts)).hexdigest()


def framed(*parts: str) -> bytes:
    r"""Texts, each behind its length in bytes, so that no two lists of them are equal.

    >>> framed("ann", "ü")
    b'3:ann2:\xc3\xbc'
    """
    text = "".join([f"{len(x) if x.isascii() else len(x.encode())}:{x}" for x in parts])
    return text.encode()
