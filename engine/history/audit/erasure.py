"""Erases a person's name from the history tables.

An erased audit record keeps its hash, because each salt is replaced by the hash that was made with
it.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

import duckdb
import msgspec
import orjson
import pyarrow as pa

from engine.core.ids import new_salt
from engine.history.audit.leaves import HAS_ACTOR, HAS_CONTENTS, ID, WHAT, WHO
from engine.history.audit.redaction import Contents, is_about, redacted
from engine.history.export.files import mark_for_rewrite
from engine.history.readable import Readable, fetch_all
from engine.history.storage.schema import (
    AUDIT,
    INCIDENTS,
    RESOURCE_VERSIONS,
    STORED,
    WORKFLOW_STEPS,
    Column,
    Table,
)
from engine.model.erasure import CAUSES, IDENTIFIERS, OUTPUT, Eraser, names_people
from engine.proof.amendments import Erasure, Resolution
from engine.proof.record import ERASED, ERASURE, RESOLUTION, SIGNING, TIME_SET
from engine.state.messages.audit import RedactedCopy

RECORDS_MAX: Final = 10_000
"""Maximum number of audit records in one erasure. More records need another erasure."""
COPY_CHARS_MAX: Final = 1 << 20
"""Maximum total size of the redacted copies in one erasure, in characters."""
PAGE: Final = 2_000
_INCIDENT_CAUSE: Final = (INCIDENTS, "cause")
"""In other tables, a column of this name is an identifier."""
_IS_EVIDENCE: Final = (
    f"outcome = 'accepted' AND action IN ('{ERASURE}', '{RESOLUTION}', '{SIGNING}', '{TIME_SET}')"
)
"""SQL condition for the audit records that verification reads, which are never blanked."""
_GRANTED_NAMESPACES: Final = """
WITH grants AS (
    SELECT kind, name, config, CASE kind
        WHEN 'user' THEN list_contains($names::VARCHAR[], name)
        WHEN 'key' THEN list_contains($names::VARCHAR[], 'key:' || name)
        ELSE list_has_any(json_keys(config, '$.members'), $names::VARCHAR[])
            OR list_has_any(json_keys(config, '$.groups'), $groups::VARCHAR[])
    END AS is_theirs
    FROM resource_versions WHERE kind IN ('user', 'key', 'team')
)
SELECT unnest(config ->> '$.namespaces[*]') FROM grants WHERE is_theirs
"""
"""SQL for the namespaces in which any version of an account, key or team gave someone a role."""


class ErasurePlan(NamedTuple):
    """The audit records that erasing a person's data will change.

    The fields are those of the `ErasePerson` command.
    """

    people: tuple[str, ...] = ()
    records: tuple[str, ...] = ()
    copies: tuple[RedactedCopy, ...] = ()


class _Record(NamedTuple):
    id: str
    namespace: str
    contents: Contents


def keys_of(history: Readable, person: str) -> list[str]:
    """Return the names of a person's API keys, including deleted ones."""
    rows = fetch_all(
        history,
        "SELECT DISTINCT name FROM resource_versions "
        "WHERE kind = 'key' AND json_extract_string(config, '$.owner') = ? ORDER BY name",
        [person],
    )
    return [name for (name,) in rows]


def namespaces_of(history: Readable, names: Sequence[str], groups: Sequence[str]) -> set[str]:
    """Return the namespaces in which a person and their keys acted or had a role.

    `groups` are the person's groups at the identity provider. A cluster-wide role adds no
    namespace, and neither does a refused request.
    """
    queries = [_GRANTED_NAMESPACES]
    for table in STORED:
        accepted = "outcome = 'accepted'" if table is AUDIT else "true"
        queries += [
            f"SELECT namespace FROM {table.name} "  # noqa: S608  # trusted SQL
            f'WHERE list_contains($names::VARCHAR[], "{column}") AND {accepted}'
            for column in table.names
            if names_people(column) and "namespace" in table.names
        ]
    with history.cursor() as db:
        rows = db.execute(" UNION ".join(queries), {"names": names, "groups": groups}).fetchall()
    return {namespace for (namespace,) in rows} - {None, ""}


def plan_erasure(history: Readable, name: str) -> ErasurePlan:
    """Find the audit records that still name a person."""
    with history.cursor() as db:
        people = db.execute(
            "SELECT DISTINCT person FROM audit "  # noqa: S608  # trusted SQL
            f"WHERE actor = ? AND person <> '' AND {HAS_ACTOR} ORDER BY person",
            [name],
        ).fetchall()
        records: list[str] = []
        copies: list[RedactedCopy] = []
        size = 0
        for record in _records_about(db, name):
            if len(records) == RECORDS_MAX or size > COPY_CHARS_MAX:
                break
            records.append(record.id)
            if copy := _copy_of(record, name):
                copies.append(copy)
                size += len(copy.detail) + len(copy.changes)
    return ErasurePlan(tuple(person for (person,) in people), tuple(records), tuple(copies))


def _copy_of(record: _Record, name: str) -> RedactedCopy | None:
    contents = redacted(name, record.contents)
    if contents is None:
        return None
    original = record.contents.detail.get("copy_of", record.id)
    return RedactedCopy(
        namespace=record.namespace,
        target=contents.target,
        detail=orjson.dumps(contents.detail | {"copy_of": original}).decode(),
        changes=orjson.dumps(contents.changes).decode(),
        salt=new_salt(),
    )


def count_mentions(history: Readable, names: list[str]) -> int:
    """Return the number of audit records that are by or about any of these people and keys."""
    with history.cursor() as db:
        about = [record.id for name in names for record in _records_about(db, name)]
        rows = db.execute(
            "SELECT count(*) FROM audit "  # noqa: S608  # trusted SQL
            f"WHERE list_contains(?, actor) OR {ID} IN (SELECT unnest(?::VARCHAR[]))",
            [names, about],
        ).fetchall()
    return int(rows[0][0])


def erasures(db: duckdb.DuckDBPyConnection, after: int = 0) -> Iterator[tuple[int, Erasure]]:
    """Yield the personal data erasures audited after a log entry, with their log indexes."""
    for index, detail in db.execute(
        "SELECT raft_index, detail::VARCHAR FROM audit "
        "WHERE raft_index > ? AND action = ? AND outcome = 'accepted' ORDER BY raft_index",
        [after, ERASURE],
    ).fetchall():
        try:
            yield index, msgspec.json.decode(detail or "", type=Erasure)
        except msgspec.DecodeError:  # the check of the audit log reports the record
            continue


def erase(db: duckdb.DuckDBPyConnection, names: Mapping[str, str], after: int = 0) -> None:
    """Apply the personal data erasures recorded after a log entry, in the caller's transaction.

    Each changes only the rows up to its own entry, because a new user may have the name later.

    Args:
        db: the history database, which contains the erasure records.
        names: the erased names by pseudonym. Without its name, an erasure changes only the audit
            records that it lists.
        after: the index of a log entry.
    """
    for index, erasure in erasures(db, after):
        name = names.get(erasure.value)
        if name is None and erasure.people is None:
            continue
        _erase_audit(db, index, erasure, name)
        if name is not None:
            eraser = Eraser(name, erasure.value, spares_output=erasure.spares_output)
            _erase_tables(db, eraser, index)


def _erase_audit(
    db: duckdb.DuckDBPyConnection, index: int, erasure: Erasure, name: str | None
) -> None:
    parameters = {"person": erasure.value, "index": index}
    records, people = list(erasure.records), [erasure.value, *(erasure.people or ())]
    if erasure.people is None and name is not None:
        accepted = _accepted_records(db, index, erasure.value)
        records = (
            [record.id for record in _records_about(db, name)] if accepted is None else accepted
        )
    _update(
        db,
        AUDIT,
        f"what_salt = '{ERASED}' || {WHAT}, target = $person, detail = '{{}}', changes = '[]'",
        f"{ID} IN (SELECT unnest($records::VARCHAR[])) AND {HAS_CONTENTS}",
        parameters | {"records": records},
    )
    actor_condition = (
        "actor = $name" if erasure.people is None else "list_contains($people, person)"
    )
    _update(
        db,
        AUDIT,
        f"actor = $person, ip_address = '', who_salt = if(who_salt = '', '', '{ERASED}' || {WHO})",
        f"({actor_condition} AND {HAS_ACTOR} OR actor = $name AND who_salt = '')",
        parameters | {"name": name} | ({} if erasure.people is None else {"people": people}),
    )


def _accepted_records(db: duckdb.DuckDBPyConnection, index: int, person: str) -> list[str] | None:
    """Return the audit records blanked by a personal data erasure that did not list them.

    They are taken from the record that resolved the audit alarm; None if there is none.

    Repeating that erasure, as a restore does, must not blank any other records.
    """
    for (detail,) in db.execute(
        "SELECT detail::VARCHAR FROM audit "
        "WHERE raft_index > ? AND action = ? AND outcome = 'accepted' ORDER BY raft_index",
        [index, RESOLUTION],
    ).fetchall():
        try:
            blanks = msgspec.json.decode(detail or "", type=Resolution).accepted
        except msgspec.DecodeError:  # the check of the audit log reports the record
            continue
        if blanks is not None:
            return [
                blank.record
                for blank in blanks
                if (blank.part, blank.pseudonym) == ("contents", person)
            ]
    return None


def _erase_tables(db: duckdb.DuckDBPyConnection, eraser: Eraser, index: int) -> None:
    _update(  # the person's own account
        db,
        RESOURCE_VERSIONS,
        "name = $person, config = '{}', comment = ''",
        "kind IN ('user', 'key') AND $name = if(kind = 'key', 'key:' || name, name)",
        {"name": eraser.name, "person": eraser.person, "index": index},
    )
    for table in STORED:
        if table is not AUDIT:
            for day in erase_rows(db, table, table.name, eraser, index):
                mark_for_rewrite(db, table.name, day)


def _update(
    db: duckdb.DuckDBPyConnection, table: Table, changes: str, rows: str, values: dict[str, Any]
) -> None:
    """Update history rows up to log entry `$index`; re-export the table if any changed."""
    # trusted SQL
    statement = f"UPDATE {table.name} SET {changes} WHERE raft_index <= $index AND {rows}"  # noqa: S608
    if db.execute(statement, values).fetchall()[0][0]:
        mark_for_rewrite(db, table.name)


def erase_rows(
    db: duckdb.DuckDBPyConnection, table: Table, source: str, eraser: Eraser, index: int
) -> set[str]:
    """Erase a person's name from a table's rows up to a log entry; return the changed days.

    `source` is the table itself, or a copy of some of its rows.
    """
    days: set[str] = set()
    for column in table.columns:
        is_free_text = column.name not in IDENTIFIERS or (table, column.name) == _INCIDENT_CAUSE
        if eraser.spares_output and column.name in OUTPUT:
            if table is WORKFLOW_STEPS:  # the output of an approval is its note
                note_eraser = Eraser(eraser.name, eraser.person)
                days |= _erase_column(db, source, column, note_eraser, index, "changed_by <> ''")
        elif column.type in ("VARCHAR", "JSON") and is_free_text:
            days |= _erase_column(db, source, column, eraser, index)
    return days


def _erase_column(
    db: duckdb.DuckDBPyConnection,
    source: str,
    column: Column,
    eraser: Eraser,
    index: int,
    only: str = "true",
) -> set[str]:
    text = f'"{column.name}"::VARCHAR'
    needle = eraser.escaped.decode() if column.type == "JSON" else eraser.name
    rows = f"{source} WHERE raft_index <= $index AND {only} AND contains({text}, $needle)"
    parameters = {"index": index, "needle": needle}
    # trusted table names
    if not db.execute(f"SELECT 1 FROM {rows} LIMIT 1", parameters).fetchall():  # noqa: S608
        return set()
    db.execute(
        # trusted table names
        "CREATE OR REPLACE TEMP TABLE mentions AS SELECT row_number() OVER () AS n, * FROM "  # noqa: S608
        f"(SELECT {text} AS old, list(DISTINCT recorded_at::DATE::VARCHAR) AS days "
        f"FROM {rows} GROUP BY old)",
        parameters,
    )
    db.execute("CREATE OR REPLACE TEMP TABLE replacements (old VARCHAR, new VARCHAR)")
    days: set[str] = set()
    done = 0
    while page := db.execute(
        "SELECT old, days FROM temp.mentions WHERE n > ? AND n <= ?", [done, done + PAGE]
    ).fetchall():
        done += PAGE
        changed = {}
        for old, its_days in page:
            if (new := _erased(old, column, eraser)) != old:
                changed[old] = new
                days.update(its_days)
        if changed:
            db.register("page", pa.table({"old": [*changed], "new": [*changed.values()]}))
            db.execute("INSERT INTO temp.replacements FROM page")
            db.unregister("page")
    db.execute(
        # trusted table names
        f'UPDATE {source} SET "{column.name}" = r.new FROM temp.replacements r '  # noqa: S608
        f"WHERE raft_index <= ? AND {only} AND {text} = r.old",
        [index],
    )
    db.execute("DROP TABLE temp.mentions; DROP TABLE temp.replacements")
    return days


def _erased(text: str, column: Column, eraser: Eraser) -> str:
    if eraser.spares_output and column.name in CAUSES:
        return eraser.erase(text, column.name)
    field = "log" if column.name in ("cause", "failure_cause", "outputs") else column.name
    if column.type != "JSON":
        return eraser.person if text == eraser.name else eraser.erase(text, field)
    try:
        value = msgspec.json.decode(text)
        erased = eraser.erase(value, field)
    except msgspec.DecodeError, RecursionError:  # external data that is nested too deeply
        return text
    return text if erased is value else msgspec.json.encode(erased).decode()


def _records_about(db: duckdb.DuckDBPyConnection, name: str) -> Iterator[_Record]:
    """Yield the audit records whose contents are about a person."""
    db.execute(
        # trusted SQL
        f"SELECT {ID}, namespace, target, detail::VARCHAR, changes::VARCHAR FROM audit "  # noqa: S608
        "WHERE (contains(target, $own) OR contains(detail::VARCHAR, $text) "
        f"OR contains(changes::VARCHAR, $text)) AND {HAS_CONTENTS} AND NOT ({_IS_EVIDENCE}) "
        "ORDER BY raft_index, raft_pos",
        {
            "own": (account_name := name.removeprefix("key:")),
            "text": orjson.dumps(account_name).decode()[1:-1],
        },
    )
    while rows := db.fetchmany(PAGE):
        for record, namespace, target, detail, changes in rows:
            contents = Contents(target, orjson.loads(detail or "{}"), orjson.loads(changes or "[]"))
            if is_about(name, *contents):
                yield _Record(record, namespace, contents)
