"""Queries the audit log: what was done, by whom, to which resource and from where."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Final

import duckdb
import orjson

from engine.core.clock import rfc3339
from engine.core.ids import Instant
from engine.history.audit.leaves import HAS_CONTENTS, ID
from engine.history.audit.passwords import (
    STORED_CHANGES,
    hidden_changes,
    readable_changes,
    records_with_passwords,
)
from engine.history.audit.tree import AFTER_POSITION, AuditPosition, page_end_index
from engine.history.readable import Readable
from engine.model.jobs.job import Document
from engine.proof.record import REDACTED_COPY, SIGNING

PAGE: Final = 5_000
"""Number of audit records that an export holds in memory at once."""
_COLUMNS: Final = (
    "raft_index, raft_pos, epoch_us(recorded_at), actor, action, target, outcome, detail::VARCHAR, "
    "namespace, ip_address, times, changes::VARCHAR, person"
)
_COPY_OF: Final = "json_extract_string(detail, '$.copy_of')"
_COPIES: Final = f"audit WHERE action = '{REDACTED_COPY}' AND {HAS_CONTENTS}"
_NAMES: Final = """
SELECT job_id, arg_max(namespace || '/' || job_name, raft_index)
FROM job_versions WHERE list_contains($ids, job_id) GROUP BY job_id
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class AuditFilter:
    """Filter for audit records. Fields that are empty or None match everything.

    `resource` is the record's target. Each of `words` must appear somewhere in the record.
    """

    user: str = ""
    action: str = ""
    resource: str = ""
    namespace: str = ""
    address: str = ""
    success: bool | None = None
    since_us: Instant | None = None
    until_us: Instant | None = None
    words: tuple[str, ...] = ()

    def condition(self, db: duckdb.DuckDBPyConnection) -> tuple[str, dict[str, Any]]:
        """Return the filter as a SQL condition and its parameter values."""
        parts: list[str] = []
        values: dict[str, Any] = {}
        for column, value in (
            ("action", self.action),
            ("namespace", self.namespace),
            ("ip_address", self.address),
        ):
            if value:
                parts.append(f"{column} = ${column}")
                values[column] = value
        if self.user:
            parts.append("$user IN (actor, person)")
            values["user"] = self.user
        if not self.action:
            parts.append(f"action NOT IN ('{SIGNING}', '{REDACTED_COPY}')")
        if self.resource:
            # A command that affects several resources names them in its details.
            parts.append(_or_its_copy("target = $resource OR contains(detail::VARCHAR, $quoted)"))
            values |= {"resource": self.resource, "quoted": orjson.dumps(self.resource).decode()}
        if self.success is not None:
            parts.append(f"outcome {'=' if self.success else '<>'} 'accepted'")
        for name, sign, time_us in (("since", ">=", self.since_us), ("until", "<", self.until_us)):
            if time_us is not None:
                parts.append(f"recorded_at {sign} make_timestamp(${name}::BIGINT)")
                values[name] = time_us
        changes = self._searched_changes(db)
        for number, word in enumerate(self.words):
            has_word = (
                f"contains(lower(concat_ws(' ', actor, {action}, target, namespace, ip_address, "
                f"detail::VARCHAR, {changes})), $word{number})"
                for action in ("action", "NULL")  # a copy has another action than its original
            )
            parts.append(_or_its_copy(*has_word))
            values[f"word{number}"] = word.lower()
        return " AND ".join(parts) or "true", values

    def _searched_changes(self, db: duckdb.DuckDBPyConnection) -> str:
        """Return SQL for changes without passwords, since a search could confirm a guess."""
        if not self.words:
            return STORED_CHANGES
        words = {f"word{number}": word.lower() for number, word in enumerate(self.words)}
        has_any = " OR ".join(f"contains(lower({STORED_CHANGES}), ${name})" for name in words)
        return readable_changes(records_with_passwords(db, has_any, words))


def _or_its_copy(condition: str, of_copy: str = "") -> str:
    """Extend a SQL condition so that an erased audit record matches via its redacted copy."""
    # trusted SQL
    copied = f"SELECT {_COPY_OF} FROM {_COPIES} AND ({of_copy or condition})"  # noqa: S608
    return f"({condition} OR NOT {HAS_CONTENTS} AND {ID} IN ({copied}))"


def latest_audit_records(
    history: Readable, criteria: AuditFilter, before: AuditPosition | None, most: int
) -> tuple[int, list[Document]]:
    """Return the number of matching audit records, and the latest ones before a position."""
    earlier = "true"
    if before is not None:
        index, position = int(before.entry), int(before.position)
        earlier = f"NOT {AFTER_POSITION.format(index, position - 1)}"
    with history.cursor() as db:
        condition, values = criteria.condition(db)
        # trusted SQL
        counted = db.execute(f"SELECT count(*) FROM audit WHERE {condition}", values).fetchone()  # noqa: S608
        rows = db.execute(
            # trusted SQL
            f"SELECT {_COLUMNS} FROM audit WHERE {condition} AND {earlier} "  # noqa: S608
            f"ORDER BY raft_index DESC, raft_pos DESC LIMIT {int(most)}",
            values,
        ).fetchall()
        return int(counted[0]) if counted else 0, _documents(db, rows)


def audit_record_pages(history: Readable, criteria: AuditFilter) -> Iterator[list[Document]]:
    """Yield all matching audit records in pages, oldest first, to limit memory use."""
    with history.cursor() as db:
        condition, values = criteria.condition(db)
    position = AuditPosition()
    while True:
        remaining = f"{condition} AND {position.after_condition}"
        with history.cursor() as db:
            bound = page_end_index(db, remaining, values, PAGE)
            upto = "true" if bound is None else f"raft_index <= {bound}"
            rows = db.execute(
                # trusted SQL
                f"SELECT {_COLUMNS} FROM audit WHERE {remaining} AND {upto} "  # noqa: S608
                "ORDER BY raft_index, raft_pos",
                values,
            ).fetchall()
            documents = _documents(db, rows)
        if documents:
            yield documents
        if bound is None:
            return
        position = AuditPosition(*rows[-1][:2])


def _documents(db: duckdb.DuckDBPyConnection, rows: list[Any]) -> list[Document]:
    rows = _with_copies(db, rows)
    ids = list({row[5] for row in rows if row[5].startswith("job_")})
    names = dict(db.execute(_NAMES, {"ids": ids}).fetchall()) if ids else {}
    return [_document(row, names.get(row[5], "")) for row in rows]


def _with_copies(db: duckdb.DuckDBPyConnection, rows: list[Any]) -> list[Any]:
    """Return the audit rows with each erased row filled in from its redacted copy.

    Erasing a person's data blanks the rows about them, and adds copies without their name.
    """
    blanked = [f"{row[0]}-{row[1]}" for row in rows if row[5].startswith("per_")]
    if not blanked:
        return rows
    copies = db.execute(
        # trusted SQL
        f"SELECT {_COPY_OF}, {ID}, target, detail::VARCHAR, changes::VARCHAR FROM {_COPIES} "  # noqa: S608
        f"AND {_COPY_OF} IN (SELECT unnest(?::VARCHAR[])) ORDER BY raft_index",
        [blanked],
    ).fetchall()
    by_original = {original: contents for original, *contents in copies}
    merged = [list(row) for row in rows]
    for row in merged:
        if replacement := by_original.get(f"{row[0]}-{row[1]}"):
            copy, row[5], detail, row[11] = replacement
            details = orjson.loads(detail) | {"redacted_copy": copy}
            del details["copy_of"]
            row[7] = orjson.dumps(details)
    return merged


def _document(row: Any, name: str) -> Document:
    index, position, recorded_us, actor, action, target, outcome, detail, *rest = row
    namespace, address, times, changes, person = rest
    details = orjson.loads(detail)
    is_done = outcome == "accepted"
    error = "" if is_done else str(details.get("message") or details.get("code", ""))
    return {
        "id": f"{index}-{position}",
        "timestamp": rfc3339(recorded_us),
        "at_us": recorded_us,
        "user_id": actor,
        "person": person,
        "ip_address": address,
        "action": action,
        "resource": target,
        "resource_name": name,
        "namespace": namespace,
        "success": is_done,
        "error": error,
        "times": times,
        "changes": orjson.loads(hidden_changes(changes)),
        "details": details,
    }
