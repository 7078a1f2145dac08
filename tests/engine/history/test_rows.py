from __future__ import annotations

from dataclasses import replace

import duckdb
import orjson
import pytest
from msgspec import structs

from engine.history.migrations.schema import migrations
from engine.history.storage import rows as rowing
from engine.history.storage.columns import arrow_table
from engine.history.storage.row_values import Rows
from engine.history.storage.schema import EXECUTIONS, STORED
from engine.model.credentials.redaction import redacted_url
from engine.model.runs.execution import AttemptOutcome, Status
from engine.state.messages import COMMANDS, Rejected
from engine.state.messages.executions import AttemptEnded, ExecutionEnded, RetryScheduled
from engine.state.messages.imports import ExecutionsImported
from tests.engine.history.events import NOON, SECOND, begun, committed, ended, make_job, story
from tests.kit.cluster import ROOT
from tests.kit.imported_runs import MORNING, batch, run


def projected(*entries: object) -> Rows:
    rows = rowing.empty_rows()
    for entry in entries:
        rowing.project(entry, rows)  # type: ignore[arg-type]  # committed entries
    return rows


def named(table: str, row: tuple[object, ...]) -> dict[str, object]:
    names = next(stored.names for stored in STORED if stored.name == table)
    return dict(zip(names, row, strict=True))


def test_migrations_create_the_tables_of_the_schema() -> None:
    with duckdb.connect() as db:
        for _, text in migrations():
            db.execute(text)
        for table in STORED:
            described = db.execute(f"DESCRIBE {table.name}").fetchall()
            assert [row[:2] for row in described] == [
                (column.name, column.type) for column in table.columns
            ]


def test_every_row_is_as_wide_as_its_table() -> None:
    rows = projected(*story())
    for table in STORED:
        assert rows[table.name]
        assert {len(row) for row in rows[table.name]} == {len(table.columns)}


def test_the_same_entries_give_the_same_rows() -> None:
    assert projected(*story()) == projected(*story())


def test_a_finished_run_has_its_times_and_lateness() -> None:
    row = named(
        "executions", projected(committed(5, "RecordExecutions", *ended(5)))["executions"][0]
    )
    assert row["raft_index"] == 5
    assert row["raft_pos"] == 1
    assert row["lateness_ms"] == 20.0
    assert row["duration_ms"] == 100.5
    assert row["completed_at"] == NOON + 5_120_500
    assert row["fires"] == 1


def test_a_pending_attempt_is_not_counted() -> None:
    _, end = ended(5)
    assert isinstance(end, ExecutionEnded)
    waiting = structs.replace(end.execution, status=Status.PENDING, attempt=3)
    entry = committed(5, "CancelExecution", structs.replace(end, execution=waiting, result=None))
    assert named("executions", projected(entry)["executions"][0])["attempts"] == 2


def test_consecutive_skipped_fire_times_are_one_row() -> None:
    skipped = [named("executions", row) for row in projected(*story())["executions"]]
    row = next(row for row in skipped if row["status"] == "skipped")
    assert row["fires"] == 5
    assert row["started_at"] is None
    assert row["scheduled_until"] == NOON + 240_000_000


def test_job_changes_are_classified_and_redacted() -> None:
    changes = [named("job_versions", row) for row in projected(*story())["job_versions"]]
    assert [row["change"] for row in changes] == [
        "created",
        "created",
        "updated",
        "disabled",
        "deleted",
    ]
    assert "s3cret" not in str(changes)
    assert orjson.loads(str(changes[0]["config"]))["webhook"]["auth"]["token"] == "***"


def test_user_commands_are_audited_and_automatic_ones_are_not() -> None:
    audit = [named("audit", row) for row in projected(*story())["audit"]]
    assert [row["action"] for row in audit] == [
        "create_jobs",
        "create_jobs",
        "update_job",
        "disable_job",
        "delete_job",
        "delete_job",
    ]
    refused = next(row for row in audit if row["outcome"] == "rejected")
    assert orjson.loads(str(refused["detail"])) == {"code": "NOT_FOUND", "message": "no job_9"}


def test_exactly_the_commands_that_users_can_issue_are_audited() -> None:
    paths = [*ROOT.glob("app/writes/*.py"), *ROOT.glob("app/features/*/*writes.py")]
    paths += [*ROOT.glob("app/features/*/*api.py"), ROOT / "app/features/demo/sales_loader.py"]
    paths += [*ROOT.glob("app/features/*/*/api.py"), *ROOT.glob("app/features/*/*proposer.py")]
    source = "".join(path.read_text() for path in paths)
    asked_for = {name for name in COMMANDS if f"{name}(" in source} - {
        *("Barrier", "PublishEvents", "RecordChannelTest", "RecordPings", "TakeEvents"),
        "NoteCrontabs",
    }
    # The excluded commands come from reads, tests, pings, events and workers, not from users.
    asked_for |= {"SaveQuery", "DeleteQuery"}  # only earlier releases issue them
    assert asked_for == {name for name, kind in COMMANDS.items() if not kind.IS_AUTOMATIC}


def test_an_entry_without_history_events_produces_no_rows() -> None:
    assert projected(begun(1), committed(2, "Barrier")) == rowing.empty_rows()


@pytest.mark.parametrize("text", ["\ud800", "a\x00b", "ü" * 10])
def test_odd_text_does_not_stop_the_projection(text: str) -> None:
    job = make_job()
    job = structs.replace(job, spec=structs.replace(job.spec, tags={"k": text}))
    attempt, end = ended(1, job=job)
    assert isinstance(attempt, AttemptEnded)
    attempt = structs.replace(
        attempt, result=structs.replace(attempt.result, response=text, trace="{broken")
    )
    entry = committed(
        1, "DeleteJob", attempt, end, target=text, result=Rejected(code="X", message=text)
    )
    rows = projected(entry)
    assert named("attempts", rows["attempts"][0])["trace"] == "[]"
    stored = {table.name: arrow_table(table, rows[table.name]).to_pylist() for table in STORED}
    readable = text.replace("\ud800", "?")
    assert stored["attempts"][0]["response"] == stored["audit"][0]["target"] == readable
    assert orjson.loads(stored["executions"][0]["tags"]) == {"k": readable}


@pytest.mark.parametrize(
    "text",
    [
        *("[]", " [1, -2.5e3] ", '[["a", 0, {"b": "\\u00e9 \\ud83d\\ude00 ü"}]]', '"text"', "{}"),
        *("", "[", "[1,]", "[01]", "[1.]", "NaN", "[1] x", "{1: 2}", "'a'", "[" * 3_000),
        *('["\x01"]', '["\\x"]', '["\\ud800"]', '["\ud800"]', "[tru]", '["a" "b"]', "[-]"),
    ],
)
def test_a_trace_is_stored_only_if_it_is_valid_json(text: str) -> None:
    attempt, end = ended(1)
    assert isinstance(attempt, AttemptEnded)
    attempt = structs.replace(attempt, result=structs.replace(attempt.result, trace=text))
    trace = named("attempts", projected(committed(1, "X", attempt, end))["attempts"][0])["trace"]
    try:
        orjson.loads(text)
    except orjson.JSONDecodeError:
        assert trace == "[]"
    else:
        assert trace == text


def test_the_row_estimate_is_zero_only_for_entries_without_rows() -> None:
    past = batch("airflow", run(1), run(2))
    imported = ExecutionsImported(label="airflow", index=9, jobs=past.jobs, runs=past.runs)
    entries = [*story(), begun(1), committed(2, "Barrier"), committed(9, "ImportJobs", imported)]
    for entry in entries:
        assert bool(rowing.estimate_row_count(entry)) == bool(
            rowing.project(entry, rowing.empty_rows())
        )
    assert rowing.estimate_row_count(entries[-1]) == 3  # two runs and one audit record


def test_a_row_reflects_the_job_version_of_its_run() -> None:
    job = make_job()
    webhook = structs.replace(job.spec.webhook, url="http://other/?token=abc")
    edited = structs.replace(job, spec=structs.replace(job.spec, webhook=webhook, tags={"a": "b"}))
    for version in (job, edited, job):
        rows = projected(committed(1, "RecordExecutions", *ended(1, job=version)))
        row = named("executions", rows["executions"][0])
        assert row["url"] == redacted_url(version.spec.webhook.url)
        assert orjson.loads(str(row["tags"])) == version.spec.tags


def test_a_retried_attempt_ends_with_a_retry_step() -> None:
    attempt, _ = ended(5, outcome=AttemptOutcome.FAILED)
    assert isinstance(attempt, AttemptEnded)
    execution, result = attempt.execution, attempt.result
    retry = structs.replace(execution, attempt=2, due_us=result.finished_us + 1_500_000)
    entry = committed(5, "RecordExecutions", attempt, RetryScheduled(execution=retry))
    steps = orjson.loads(str(named("attempts", projected(entry)["attempts"][0])["trace"]))
    assert [step[0] for step in steps] == ["prepare", "response", "retry"]
    assert steps[-1] == ["retry", 100_500, {"next_attempt": 2, "wait_ms": 1500.0}]


def test_a_repeated_request_is_audited_once() -> None:
    first = committed(1, "DeleteJob", target="job_1")
    repeated = replace(first, index=2, repeated=True)
    assert len(projected(first, repeated)["audit"]) == 1


def test_an_imported_run_keeps_its_own_times_and_has_its_label() -> None:
    command = batch("airflow", run(1), run(2, Status.FAILED))
    event = ExecutionsImported(label="airflow", index=9, jobs=command.jobs, runs=command.runs)
    rows = projected(committed(9, "ImportExecutions", event, target="airflow"))
    first, second = (named("executions", row) for row in rows["executions"])
    assert first["completed_at"] == MORNING + 65 * SECOND
    assert first["recorded_at"] == NOON + 9 * SECOND
    assert (first["duration_ms"], first["lateness_ms"]) == (3000.0, 2000.0)
    assert first["node_id"] == "import:airflow"
    assert (first["job_name"], first["namespace"], first["job_version"]) == ("orders", "shop", 0)
    assert (second["status"], second["error"], second["raft_pos"]) == ("failed", "boom", 1)
    assert named("audit", rows["audit"][0])["raft_pos"] == 2
    assert {len(row) for row in rows["executions"]} == {len(EXECUTIONS.columns)}
