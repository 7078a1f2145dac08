"""The canonical encoding of audit records as Merkle tree leaves, identical on every node.

Personal data is stored beside the record, and the leaf contains only hashes of it made with random
salts. Once a salt is erased, the data cannot be recovered from its hash, but the record still
verifies. The history database computes the same hashes in SQL.
"""

from __future__ import annotations

from hashlib import sha256
from typing import Final

import msgspec

from engine.core.english import counted
from engine.proof.merkle import leaf_hash

VERSION: Final = "chronos audit 1"
ERASED: Final = "="
"""The prefix that marks an erased salt. It is followed by the hash made with that salt."""
ERASURE: Final = "erase_person"
TIME_SET: Final = "set_time_back"
SIGNING: Final = "sign_audit"
RESOLUTION: Final = "resolve_audit_alarm"
REDACTED_COPY: Final = "add_redacted_copy"
"""The action of a record that copies the blanked record `copy_of`, without the erased person."""
RESTARTED: Final = "signing restarted"
"""The result of an audit alarm resolution that abandons the earlier signatures."""
BLOCK: Final = 256
"""The number of audit records in a full block of the tree; a power of two."""
HASH_BYTES: Final = 32


class AuditRecord(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """One audit record, with the fields of the `audit` table in export order.

    `logged_us` is the log's time, and `recorded_us` differs from it if that time was corrected.
    Records that predate the Merkle tree have no `who_salt`, so nothing binds them to `actor` and
    `address`.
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
        """The audit record's ID, which is its position in the log."""
        return f"{self.index}-{self.position}"


def leaf_of(record: AuditRecord) -> bytes:
    """Return an audit record's leaf hash in the Merkle tree."""
    actor_hash = (
        _salted_hash(record.who_salt, record.actor, record.address) if record.who_salt else ""
    )
    contents_hash = _salted_hash(record.what_salt, record.target, record.detail, record.changes)
    parts = (
        *(VERSION, str(record.index), str(record.position), str(record.logged_us)),
        *(record.action, record.outcome, record.namespace, str(record.times)),
        *(record.person, actor_hash, contents_hash),
    )
    return leaf_hash(length_prefixed(*parts))


def without_contents(record: AuditRecord) -> AuditRecord:
    """Return a record with only the hash of its contents, so that its leaf stays the same."""
    contents_hash = _salted_hash(record.what_salt, record.target, record.detail, record.changes)
    return msgspec.structs.replace(
        record, what_salt=ERASED + contents_hash, target="", detail="{}", changes="[]"
    )


def count_records(count: int) -> str:
    """Format a number of records for a message.

    >>> count_records(1), count_records(2000)
    ('1 record', '2,000 records')
    """
    return counted(count, "record")


def record_range(first: int, last: int) -> str:
    """Format a range of record numbers, which start at 1, for a message.

    >>> record_range(3, 3), record_range(3, 5)
    ('record number 3', 'records 3 to 5')
    """
    return f"record number {first}" if first == last else f"records {first} to {last}"


def split_hashes(data: bytes) -> list[bytes]:
    """Split the concatenated hashes of a block of audit records into a list."""
    return [data[offset : offset + HASH_BYTES] for offset in range(0, len(data), HASH_BYTES)]


def _salted_hash(salt: str, *parts: str) -> str:
    """Return the salted hash of an audit record's personal data, or the stored hash if erased."""
    if salt.startswith(ERASED):
        return salt[1:]
    return sha256(length_prefixed(salt, *parts)).hexdigest()


def length_prefixed(*parts: str) -> bytes:
    r"""Encode strings with length prefixes, so that different lists never encode the same.

    >>> length_prefixed("ann", "ü")
    b'3:ann2:\xc3\xbc'
    """
    text = "".join([f"{len(x) if x.isascii() else len(x.encode())}:{x}" for x in parts])
    return text.encode()
