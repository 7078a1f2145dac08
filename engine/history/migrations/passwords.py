"""Hides the passwords in the commands that releases up to 0.2.0 recorded in the history."""

from __future__ import annotations

import duckdb
import orjson

from engine.history.audit.passwords import records_with_passwords
from engine.history.export.files import mark_for_rewrite
from engine.history.storage.schema import AUDIT, JOB_VERSIONS
from engine.model.jobs.hidden_commands import without_passwords

_VERSIONS_WITH_COMMANDS = """
SELECT rowid, config FROM job_versions
WHERE regexp_matches(config::VARCHAR, '"(run|command|entrypoint|args)":')
"""


def hidden_config(config: str) -> str:
    """Return the JSON of a job version without the passwords in its commands."""
    document = orjson.loads(config)
    hidden = without_passwords(document)
    return config if hidden == document else orjson.dumps(hidden).decode()


def hide_stored_passwords(db: duckdb.DuckDBPyConnection) -> None:
    """Rewrite the versions and exports with a password. Jobs and audit records keep theirs."""
    if records_with_passwords(db):
        mark_for_rewrite(db, AUDIT.name)
    changed = []
    db.execute(_VERSIONS_WITH_COMMANDS)
    while rows := db.fetchmany(1_000):
        changed += [(new, row) for row, config in rows if (new := hidden_config(config)) != config]
    if changed:
        db.executemany("UPDATE job_versions SET config = ? WHERE rowid = ?", changed)
        mark_for_rewrite(db, JOB_VERSIONS.name)  # users' SQL reads the exported files
