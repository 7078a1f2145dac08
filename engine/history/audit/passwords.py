"""Hides from readers the passwords that audit records below log level 8 have in commands.

The stored records stay as they are, because they are signed, and peers and backups need them.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

import duckdb
import msgspec

from engine.history.audit.leaves import ID
from engine.model.credentials.command_passwords import ARGUMENT_SEPARATOR, hide_passwords
from engine.model.jobs.hidden_commands import COMMAND_OPTIONS
from engine.model.parameter import quote_literal

STORED_CHANGES: Final = "changes::VARCHAR"
"""SQL for the changes of an audit record as they are signed."""
_COMMAND_FIELD: Final = re.compile(rf'"field": ?"[^"]*\.(?:{"|".join(COMMAND_OPTIONS)})"')
_HAS_COMMAND: Final = f"regexp_matches({STORED_CHANGES}, '{_COMMAND_FIELD.pattern}')"
_TRUNCATED: Final = "…"
_ENDINGS: Final = ("", "'", '"', "@host", '"}', '\\"')
"""The texts that may complete a command that was truncated inside a password."""
_BETWEEN_ARGUMENTS: Final = '","'


def hidden_changes(changes: str) -> str:
    """Return the JSON of a record's changes without passwords; the same text if it has none."""
    if not _COMMAND_FIELD.search(changes):
        return changes
    try:
        stored = msgspec.json.decode(changes, type=list[dict[str, Any]])
    except msgspec.DecodeError:  # it was tampered with, which verification reports
        return changes
    hidden = [*map(_hidden_change, stored)]
    return changes if hidden == stored else msgspec.json.encode(hidden).decode()


def _hidden_change(change: dict[str, Any]) -> dict[str, Any]:
    if str(change.get("field")).rpartition(".")[2] not in COMMAND_OPTIONS:
        return change
    return change | {side: _hidden_command(change.get(side)) for side in ("before", "after")}


def _hidden_command(command: Any) -> Any:
    if isinstance(command, str):
        return _hidden_start(command) if command.endswith(_TRUNCATED) else hide_passwords(command)
    if isinstance(command, list):
        line = ARGUMENT_SEPARATOR.join(map(str, command))
        if (hidden := hide_passwords(line)) != line:
            return hidden.split(ARGUMENT_SEPARATOR)
    return command


def _hidden_start(truncated: str) -> str:
    """Hide the passwords in the start of a long command. A list of arguments is JSON there."""
    text = truncated.removesuffix(_TRUNCATED)
    if text.startswith('["'):
        text = text.replace(_BETWEEN_ARGUMENTS, ARGUMENT_SEPARATOR)
    for ending in _ENDINGS:
        text = hide_passwords(text + ending).removesuffix(ending)
    return text.replace(ARGUMENT_SEPARATOR, _BETWEEN_ARGUMENTS) + _TRUNCATED


def records_with_passwords(
    db: duckdb.DuckDBPyConnection, condition: str = "true", values: Mapping[str, Any] | None = None
) -> dict[str, str]:
    """Return the hidden changes of the matching records that have a password, by record ID."""
    db.execute(
        # trusted SQL
        f"SELECT {ID}, {STORED_CHANGES} FROM audit WHERE ({condition}) AND {_HAS_COMMAND}",  # noqa: S608
        values,
    )
    found = {}
    while rows := db.fetchmany(1_000):
        for record, changes in rows:
            if record and (hidden := hidden_changes(changes)) != changes:
                found[record] = hidden
    return found


def readable_changes(hidden: Mapping[str, str]) -> str:
    """Return SQL for the changes that readers get, given what `records_with_passwords` found."""
    if not hidden:
        return STORED_CHANGES
    records, texts = (", ".join(map(quote_literal, part)) for part in (hidden, hidden.values()))
    replacement = f"CASE WHEN {_HAS_COMMAND} THEN [{texts}][list_position([{records}], {ID})] END"
    return f"coalesce({replacement}, {STORED_CHANGES})"


def readable_audit(db: duckdb.DuckDBPyConnection, condition: str) -> str:
    """Return SQL for the audit table, in which the matching records have no passwords.

    Such a record has no salt either, with which a guess could be checked against its hash.
    """
    hidden = records_with_passwords(db, condition)
    if not hidden:
        return "audit"
    changes = readable_changes(hidden)
    salt = f"if({changes} = {STORED_CHANGES}, what_salt, '')"
    # trusted SQL
    return f"(SELECT * REPLACE ({changes}::JSON AS changes, {salt} AS what_salt) FROM audit)"  # noqa: S608
