"""Tests that retention removes expired runs everywhere, and removes nothing else."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import duckdb
import pytest
from msgspec import structs

from engine.core.clock import DAY_US, SystemClock
from engine.history.export.exporter import Exporter
from engine.history.queries.history import Queries
from engine.history.retention.policy import ClockStability, LegalHoldScope, Retention, Rule
from engine.history.storage.schema import STORED
from engine.history.store import History
from engine.model.finding import FindingState
from engine.model.runs.execution import Part
from engine.state.messages.findings import FindingChanged
from engine.state.messages.incidents import IncidentChanged
from engine.state.messages.jobs import JobCreated
from engine.state.messages.subscriptions import (
    EventsPublished,
    EventsUndelivered,
    PublishedEvent,
    Undelivered,
)
from tests.engine.history.events import NOON, committed, ended, make_finding, make_job, story
from tests.kit.incidents import incident
from tests.kit.lazy_history import migrated

EXEMPT = {
    "job_versions": "grows only when users change jobs; rollbacks and legal holds read it",
    "version_origins": "at most one row per job version, and those are never deleted",
    "resource_versions": "grows only when users change resources",
    "audit": "its signed hash tree would show a removed record as tampering",
    "audit_blocks": "the hash tree of the audit",
    "migrations": "a row per schema version",
    "former_passwords": "emptied once after an upgrade",
    "applied": "a single row",
    "derived": "a row per derived table and per day in cold storage",
    **dict.fromkeys(
        ("week_profiles", "places", "load_quarters", "load_hours"),
        "computed again from the remaining runs",
    ),
}
"""The history tables that retention does not delete from, each with the reason."""


DAYS = 10
JOBS = (make_job(1), make_job(2))  # ops/backup-1 and shop/backup-2
TABLES = ("executions", "attempts")


class LastDay(SystemClock):
    """A clock frozen at noon on the last day that has runs."""

    def now_us(self) -> int:
        return NOON + (DAYS - 1) * DAY_US


@pytest.fixture
def stores(tmp_path: Path) -> Iterator[Any]:
    """Yield a factory of histories with one run per job and day, exported daily."""
    histories: list[History] = []

    def make(retention: Retention) -> tuple[History, Exporter]:
        folder = tmp_path / str(len(histories))
        history = History(
            migrated(folder), node="n", clock=LastDay(), export_every_s=0, retention=retention
        )
        history.start()
        histories.append(history)
        exporter = Exporter(history, clock=LastDay())
        created = [JobCreated(job=job, next_us=None) for job in JOBS]
        history.project(committed(1, "CreateJobs", *created))
        for index in range(2, 2 + DAYS * len(JOBS)):
            day, number = divmod(index - 2, len(JOBS))
            entry = committed(index, "RecordExecutions", *ended(index, job=JOBS[number]))
            history.project(replace(entry, at=NOON + day * DAY_US))
            if number:
                assert history.wait_for(index, 120)
                exporter.run_once()
        history.derived_tables.run_once()
        return history, exporter

    yield make
    for history in histories:
        history.stop()


def stored(history: History, table: str) -> list[tuple[Any, ...]]:
    with history.cursor() as db:
        return db.execute(
            f"SELECT recorded_at::DATE, job_id, raft_index FROM {table} ORDER BY ALL"
        ).fetchall()


def read(folder: Path, table: str) -> list[tuple[Any, ...]]:
    with duckdb.connect() as outside:
        return outside.execute(
            f"SELECT recorded_at::DATE, job_id, raft_index FROM "
            f"read_parquet('{folder}/{table}/**/*.parquet') ORDER BY ALL"
        ).fetchall()


def derived_runs(history: History) -> tuple[int, int]:
    """Return the run counts of two derived tables."""
    with history.cursor() as db:
        row = db.execute(
            "SELECT (SELECT count(*) FROM places), (SELECT sum(runs) FROM load_quarters)"
        ).fetchone()
    assert row is not None
    return int(row[0]), int(row[1])


def test_nothing_is_pruned_by_default(stores: Any) -> None:
    history, exporter = stores(Retention())
    assert not history.retention.is_on
    assert exporter.prune() == 0
    assert len(stored(history, "executions")) == DAYS * len(JOBS)


def test_old_runs_are_removed_from_tables_files_and_derived_data(
    stores: Any, tmp_path: Path
) -> None:
    history, exporter = stores(Retention(days=3, archive=tmp_path / "archive"))
    assert history.writer.oldest_us == NOON
    before = {table: stored(history, table) for table in TABLES}
    rows = history.rows
    assert exporter.prune() == 2 * 6 * len(JOBS)
    for table in TABLES:
        retained = stored(history, table)
        assert len(retained) == 4 * len(JOBS), "three whole days and today"
        assert read(history.export_dir, table) == retained
        assert sorted([*read(tmp_path / "archive", table), *retained]) == before[table]
    assert derived_runs(history) == (4 * len(JOBS), 4 * len(JOBS))
    assert history.writer.oldest_us == NOON + (DAYS - 4) * DAY_US
    assert history.rows == rows - 2 * 6 * len(JOBS)
    assert len(Queries(history).versions("job_1")) == 1, "versions of jobs stay"
    assert exporter.prune() == 0


@pytest.mark.slow
def test_jobs_and_namespaces_can_have_their_own_retention(stores: Any, tmp_path: Path) -> None:
    rules = (Rule(days=1, job="shop/backup-2"), Rule(days=None, namespace="ops"))
    archive = tmp_path / "archive"
    history, exporter = stores(Retention(days=3, rules=rules, archive=archive))
    before = stored(history, "executions")
    exporter.prune()
    retained = stored(history, "executions")
    assert [job for _, job, _ in retained].count("job_1") == DAYS
    assert [job for _, job, _ in retained].count("job_2") == 2
    assert read(history.export_dir, "executions") == retained
    history.node_retention = Retention(days=3, archive=archive)
    exporter.prune()
    retained = stored(history, "executions")
    assert len(retained) == 4 + 2
    assert sorted([*read(archive, "executions"), *retained]) == before, (
        "nothing in it is written over"
    )


@pytest.mark.slow
def test_pruning_interrupted_by_a_crash_is_completed_by_the_next_round(
    stores: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    history, exporter = stores(Retention(days=3, archive=tmp_path / "archive"))
    before = stored(history, "executions")
    with monkeypatch.context() as crash:
        crash.setattr(history, "remove", lambda *_: 1 / 0)
        with pytest.raises(ZeroDivisionError):
            exporter.prune()
    assert exporter.prune()
    retained = stored(history, "executions")
    assert read(history.export_dir, "executions") == retained
    assert sorted([*read(tmp_path / "archive", "executions"), *retained]) == before


def test_the_clock_must_be_stable_for_a_day_before_pruning(tmp_path: Path) -> None:
    hour = DAY_US // 24
    path = tmp_path / "retention.json"
    looks = [ClockStability(path).check_stable(NOON + n * hour) for n in range(26)]
    assert looks == [False] * 24 + [True] * 2
    leapt = NOON + 3650 * DAY_US
    assert not ClockStability(path).check_stable(leapt)
    assert not ClockStability(path).check_stable(leapt + hour)
    assert not ClockStability(path).check_stable(NOON + 27 * hour), "and back"
    path.write_bytes(b"torn")
    assert not ClockStability(path).check_stable(NOON)


@pytest.mark.slow
def test_a_namespace_over_its_size_limit_loses_its_oldest_days(stores: Any) -> None:
    history, exporter = stores(Retention())
    history.bytes_max = lambda: {"ops": 10**9, "none": 10**9}
    assert exporter.prune() == 0
    full_size = history.sizes["ops"]
    assert history.sizes["none"] == 0
    history.bytes_max = lambda: {"ops": full_size // 2}
    assert exporter.prune() == 2 * DAYS // 2
    assert history.sizes["ops"] == full_size
    retained = [job for _, job, _ in stored(history, "executions")]
    assert (retained.count("job_1"), retained.count("job_2")) == (DAYS // 2, DAYS)
    history.bytes_max = lambda: {"ops": 1}
    exporter.prune()
    retained = [job for _, job, _ in stored(history, "executions")]
    assert retained.count("job_1") == 1, "the latest day stays"


@pytest.fixture
def project(tmp_path):
    """Yield a function that writes nine-day-old entries to a history with 1-day retention."""
    retention = Retention(days=1, incident_days=1, archive=tmp_path / "archive")
    history = History(
        migrated(tmp_path), node="n", clock=LastDay(), export_every_s=0, retention=retention
    )
    history.start()
    exporter = Exporter(history, clock=LastDay())

    def write(entries):
        for entry in entries:
            history.project(entry)
        assert history.wait_for(entries[-1].index, 120)
        exporter.run_once()
        return history, exporter

    yield write
    history.stop()


def column(history, query):
    with history.cursor() as db:
        return [value for (value,) in db.execute(query).fetchall()]


def row_counts(history):
    query = "SELECT table_name FROM duckdb_tables() WHERE database_name = current_database()"
    tables = set(column(history, query))
    assert tables >= EXEMPT.keys()
    return {name: column(history, f"SELECT count(*) FROM {name}")[0] for name in tables}


def resolving_story():
    """Return entries that fill every table and then resolve the incident and the anomaly."""
    opened = incident()
    resolved = IncidentChanged(
        incident=structs.replace(opened, resolved_us=NOON), before=opened, jobs=("ops/backup-1",)
    )
    finding = FindingChanged(finding=make_finding(state=FindingState.RESOLVED), job=JOBS[0])
    replay = ended(13)[1]
    replay = structs.replace(replay, execution=structs.replace(replay.execution, id="exe_11_again"))
    return [*story(), committed(13, "RecordExecutions", resolved, finding, replay)]


def test_every_table_is_emptied_or_exempt_for_a_stated_reason(project, tmp_path):
    history, exporter = project(resolving_story())
    before = row_counts(history)
    pruned = before.keys() - EXEMPT.keys()
    assert all(before[name] for name in pruned), "story() must write a row into each table"
    exporter.prune()
    after = row_counts(history)
    assert {name for name in pruned if after[name]} == set()
    for table in STORED:
        is_pruned = table.name in pruned
        assert is_pruned or after[table.name] == before[table.name]
        assert any(history.export_dir.glob(f"{table.name}/*/*.parquet")) != is_pruned
        assert any(tmp_path.glob(f"archive/{table.name}/*/*.parquet")) == is_pruned


def test_a_hold_on_their_namespaces_protects_the_rows_of_every_table(project):
    history, exporter = project(resolving_story())
    history.held = lambda: LegalHoldScope(namespaces=frozenset({"ops", "shop"}))
    assert exporter.prune() == 0


@pytest.mark.slow
def test_incidents_and_anomalies_stay_while_they_are_open(project):
    history, exporter = project(story())
    before = row_counts(history)
    exporter.prune()
    after = row_counts(history)
    assert [after[name] == before[name] for name in ("incidents", "findings")] == [True, True]


def workflow_run():
    """Return the entries of a run of ops/backup-1 with a step and a nested workflow.

    The nested workflow, shop/backup-2, has one step too.
    """

    def step_of(workflow):
        spec = structs.replace(workflow.spec, name=f"{workflow.name}.load")
        return structs.replace(workflow, id=f"{workflow.id}.load", spec=spec)

    runs = {
        "inner-step": (step_of(JOBS[1]), Part("inner", "load")),
        "inner": (JOBS[1], Part("outer", "sub")),
        "outer-step": (step_of(JOBS[0]), Part("outer", "load")),
        "outer": (JOBS[0], None),
    }
    entries = [committed(1, "CreateJobs", *(JobCreated(job=job, next_us=None) for job in JOBS))]
    for index, (name, (job, part)) in enumerate(runs.items(), 2):
        events = [
            structs.replace(event, execution=structs.replace(event.execution, id=name, part=part))
            for event in ended(index, job=job)
        ]
        entries.append(committed(index, "RecordExecutions", *events))
    return entries


@pytest.mark.slow
@pytest.mark.parametrize("job", ["ops/backup-1", "job_1"])
def test_a_hold_on_a_workflow_protects_its_steps_at_any_depth(project, job):
    history, exporter = project(workflow_run())
    history.held = lambda: LegalHoldScope(jobs=frozenset({job}))
    assert exporter.prune() == 0
    history.held = lambda: LegalHoldScope(jobs=frozenset({"ops/other"}))
    assert exporter.prune() == 4 + 4 + 3


def test_a_held_run_keeps_the_step_that_started_it(project):
    history, exporter = project(workflow_run())
    history.held = lambda: LegalHoldScope(jobs=frozenset({"job_2"}))
    exporter.prune()
    steps = column(history, "SELECT execution_id FROM workflow_steps ORDER BY ALL")
    assert steps == ["inner", "inner-step"]


def test_a_hold_that_is_set_while_rows_are_archived_protects_them(project):
    history, exporter = project(workflow_run())
    history.held = iter([LegalHoldScope(), LegalHoldScope(jobs=frozenset({"job_1"}))]).__next__
    assert exporter.prune() == 0
    assert len(read(history.export_dir, "executions")) == 4


@pytest.mark.slow
def test_events_and_anomalies_about_a_held_run_stay(project):
    event = '{"id": "e", "source": "/s", "type": "t", "data": {"execution_id": "inner"}}'
    undelivered = EventsUndelivered(events=(Undelivered("subscription/shop/crm", event, 1, 0, ""),))
    published = EventsPublished(events=(PublishedEvent("shop", 1, event),))
    finding = make_finding(job_id="job_2", execution_id="inner", state=FindingState.RESOLVED)
    about = (undelivered, published, FindingChanged(finding=finding, job=JOBS[1]))
    history, exporter = project([*workflow_run(), committed(6, "RecordExecutions", *about)])
    history.held = lambda: LegalHoldScope(jobs=frozenset({"job_1"}))
    assert exporter.prune() == 0


def test_a_workflow_run_in_progress_keeps_its_steps(project):
    history, exporter = project(workflow_run()[:-1])
    history.held = lambda: LegalHoldScope(open_runs=frozenset({"outer"}))
    assert exporter.prune() == 0


@pytest.mark.slow
def test_a_rule_for_a_workflow_applies_to_its_steps(project):
    history, exporter = project(workflow_run())
    history.node_retention = Retention(days=1, rules=(Rule(days=None, job="ops/backup-1"),))
    exporter.prune()
    assert column(history, "SELECT id FROM executions ORDER BY id") == ["outer", "outer-step"]
    assert column(history, "SELECT run_id FROM workflow_steps") == ["outer", "outer"]
