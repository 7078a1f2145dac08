"""The renames that release 0.2.0 recorded only in comments get their own column."""

import duckdb

from engine.history.migrations import schema


def test_the_upgrade_reads_former_names_from_comments(monkeypatch):
    comments = ["the job a was renamed to b", "the job b was moved to web/b", "the job is slow"]
    released = [each for each in schema.migrations() if each[0] < 14]
    with duckdb.connect() as db:
        with monkeypatch.context() as patch:
            patch.setattr(schema, "migrations", lambda: released)
            schema.migrate(db)
        insert = "INSERT INTO resource_versions (kind, version, comment) VALUES ('rule', ?, ?)"
        db.executemany(insert, [*enumerate(comments)])
        schema.migrate(db)
        rows = db.execute("SELECT former_job_name FROM resource_versions ORDER BY version")
        assert rows.fetchall() == [("a",), ("b",), (None,)]
