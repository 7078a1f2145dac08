"""Hides the passwords in the commands that releases up to 0.2.0 recorded in the history.

The table `former_passwords` keeps them until the runs that printed them are redacted.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import duckdb
import orjson

from engine.history.audit.passwords import records_with_passwords
from engine.history.export.files import mark_for_rewrite
from engine.history.storage.schema import AUDIT, JOB_VERSIONS
from engine.model.jobs.hidden_commands import commands_in, sensitive_texts, without_passwords

if TYPE_CHECKING:
    import pyarrow as pa

_VERSIONS_WITH_COMMANDS = """
SELECT rowid, job_id, config FROM job_versions
WHERE regexp_matches(config::VARCHAR, '"(run|command|entrypoint|args)":')
"""


def hide_stored_passwords(db: duckdb.DuckDBPyConnection) -> None:
    """Rewrite the versions and exports with a password. Jobs and audit records keep theirs."""
    if records_with_passwords(db):
        mark_for_rewrite(db, AUDIT.name)
    changed = []
    db.execute(_VERSIONS_WITH_COMMANDS)
    while rows := db.fetchmany(1_000):
        changed += [(row, new) for row in rows if (new := _hidden_config(row[-1])) != row[-1]]
    for (row_id, job_id, config), hidden in changed:
        _remember_passwords(db, job_id, config)
        db.execute("UPDATE job_versions SET config = ? WHERE rowid = ?", [hidden, row_id])
    if changed:
        mark_for_rewrite(db, JOB_VERSIONS.name)  # users' SQL reads the exported files


def hide_received_passwords(db: duckdb.DuckDBPyConnection, versions: pa.Table) -> pa.Table:
    """Return the job versions of an older peer or backup without their passwords."""
    import pyarrow as pa

    received = versions.column("config").to_pylist()
    configs = [*map(_hidden_config, received)]
    if configs == received:  # `pa.array` would import pandas
        return versions
    for version, hidden in zip(versions.to_pylist(), configs, strict=True):
        if hidden != version["config"]:
            _remember_passwords(db, version["job_id"], version["config"])
    field = versions.schema.field("config")
    position = versions.schema.get_field_index("config")
    return versions.set_column(position, field, pa.array(configs, field.type))


def _hidden_config(config: str) -> str:
    document = orjson.loads(config)
    hidden = without_passwords(document)
    return config if hidden == document else orjson.dumps(hidden).decode()


def _remember_passwords(db: duckdb.DuckDBPyConnection, job_id: str, config: str) -> None:
    for text in sensitive_texts(commands_in(orjson.loads(config)).values()):
        db.execute("INSERT INTO former_passwords VALUES (?, ?)", [job_id, text])
