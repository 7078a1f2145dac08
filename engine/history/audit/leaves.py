"""SQL expressions that hash audit records in the same way as the proof verifier.

The database hashes a million records per second, and does not block other threads.
"""

from __future__ import annotations

from typing import Final

from engine.proof.record import ERASED, VERSION

LOGGED: Final = "epoch_us(coalesce(logged_at, recorded_at))"
_TEXTS: Final = {"detail": "detail::VARCHAR", "changes": "changes::VARCHAR"}


def _length_prefixed(*parts: str) -> str:
    """Return SQL that concatenates texts, each prefixed with its length in bytes."""
    return f"concat({', '.join(f'strlen({part}), $colon, {part}' for part in parts)})".replace(
        "$colon", "':'"
    )


def _salted_hash(salt: str, *parts: str) -> str:
    hashed = f"sha256({_length_prefixed(salt, *parts)})"
    return f"CASE WHEN starts_with({salt}, '{ERASED}') THEN {salt}[2:] ELSE {hashed} END"


WHO: Final = (
    f"CASE WHEN who_salt = '' THEN '' ELSE {_salted_hash('who_salt', 'actor', 'ip_address')} END"
)
"""SQL for the salted hash that binds an audit record to its actor and IP address."""
WHAT: Final = _salted_hash("what_salt", "target", _TEXTS["detail"], _TEXTS["changes"])
"""SQL for the salted hash that binds an audit record to its target, details and changes."""
HAS_ACTOR: Final = f"who_salt <> '' AND NOT starts_with(who_salt, '{ERASED}')"
HAS_CONTENTS: Final = f"NOT starts_with(what_salt, '{ERASED}')"
ID: Final = "raft_index || '-' || raft_pos"
LEAF: Final = "unhex(sha256(concat(chr(0), {})))".format(
    _length_prefixed(
        f"'{VERSION}'",
        "raft_index::VARCHAR",
        "raft_pos::VARCHAR",
        f"{LOGGED}::VARCHAR",
        *("action", "outcome", "namespace", "times::VARCHAR", "person", "who", "what"),
    )
)
"""SQL for the hash of an audit record. It needs `who` and `what` as columns."""
# trusted SQL
HASHED: Final = f"SELECT *, {LEAF} AS leaf FROM (SELECT *, {WHO} AS who, {WHAT} AS what FROM audit)"  # noqa: S608
"""SQL query for the audit table with the hash of each record."""
_NUMBERS: Final = ("raft_index", "raft_pos", LOGGED, "epoch_us(recorded_at)", "times")
_FIELDS: Final = (
    *_NUMBERS[:4],
    *("action", "outcome", "namespace", "times", "person", "who_salt", "actor", "ip_address"),
    *("what_salt", "target", *_TEXTS.values()),
)
RECORD: Final = "json_array({})::VARCHAR".format(
    ", ".join(
        f"coalesce({field}, {-1 if field in _NUMBERS else repr('NULL')})" for field in _FIELDS
    )
)
"""SQL for an audit row as an `AuditRecord` in JSON.

Chronos never writes NULL, so a NULL is reported as a modification.
"""
