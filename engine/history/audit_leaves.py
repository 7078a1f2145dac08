"""The records of the audit as `engine/proof/record.py` hashes them, computed by the database.

There a million takes a second, and no other thread waits for it.
"""

from __future__ import annotations

from typing import Final

from engine.proof.record import ERASED, VERSION

LOGGED: Final = "epoch_us(coalesce(logged_at, recorded_at))"
_TEXTS: Final = {"detail": "detail::VARCHAR", "changes": "changes::VARCHAR"}


def _framed(*parts: str) -> str:
    """SQL of texts, each behind its length in bytes."""
    return f"concat({', '.join(f'strlen({one}), $colon, {one}' for one in parts)})".replace(
        "$colon", "':'"
    )


def _bound(salt: str, *parts: str) -> str:
    hashed = f"sha256({_framed(salt, *parts)})"
    return f"CASE WHEN starts_with({salt}, '{ERASED}') THEN {salt}[2:] ELSE {hashed} END"


WHO: Final = f"CASE WHEN who_salt = '' THEN '' ELSE {_bound('who_salt', 'actor', 'ip_address')} END"
"""What binds a record to who did it."""
WHAT: Final = _bound("what_salt", "target", _TEXTS["detail"], _TEXTS["changes"])
"""What binds it to what was done."""
HAS_ACTOR: Final = f"who_salt <> '' AND NOT starts_with(who_salt, '{ERASED}')"
HAS_CONTENTS: Final = f"NOT starts_with(what_salt, '{ERASED}')"
ID: Final = "raft_index || '-' || raft_pos"
LEAF: Final = "unhex(sha256(concat(chr(0), {})))".format(
    _framed(
        f"'{VERSION}'",
        "raft_index::VARCHAR",
        "raft_pos::VARCHAR",
        f"{LOGGED}::VARCHAR",
        *("action", "outcome", "namespace", "times::VARCHAR", "person", "who", "what"),
    )
)
"""The hash of a record, where `who` and `what` are columns."""
HASHED: Final = f"SELECT *, {LEAF} AS leaf FROM (SELECT *, {WHO} AS who, {WHAT} AS what FROM audit)"  # noqa: S608  # our own text
"""The table with the hash of each record."""
_NUMBERS: Final = ("raft_index", "raft_pos", LOGGED, "epoch_us(recorded_at)", "times")
_FIELDS: Final = (
    *_NUMBERS[:4],
    *("action", "outcome", "namespace", "times", "person", "who_salt", "actor", "ip_address"),
    *("what_salt", "target", *_TEXTS.values()),
)
RECORD: Final = "json_array({})::VARCHAR".format(
    ", ".join(f"coalesce({one}, {-1 if one in _NUMBERS else repr('NULL')})" for one in _FIELDS)
)
"""A row as an `AuditRecord` in JSON. A NULL, which Chronos never writes, reads as a change."""
