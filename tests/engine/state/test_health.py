"""Tests for a job's health across an upgrade, and for its export to SQL."""

from types import SimpleNamespace

import pyarrow.parquet as pq

from app.node.current_jobs import CurrentJobs
from engine.history.export.jobs import JobsFile
from engine.history.sandbox.protocol import QueryRequest
from engine.history.sandbox.published import PublishedTables
from engine.history.sandbox.validation import ValidatedQuery
from engine.model.jobs.health import Health
from tests.engine.state.machine import MINUTE, NOW, ONCE, Machine


def current_jobs(machine):
    return CurrentJobs(machine.view, SimpleNamespace(now_us=lambda: machine.now))


def test_a_job_that_failed_before_the_upgrade_is_failing_until_it_succeeds():
    machine = Machine(level=4)
    job = machine.add(**ONCE)
    machine.report(machine.fire(), "failed")
    machine.level = 5
    run = machine.fire()
    assert machine.view.health(job, machine.now) is Health.FAILING
    machine.report(run)
    assert machine.view.health(job, machine.now) is Health.HEALTHY


def test_the_export_notices_a_pause_that_ends_without_a_log_entry(machine):
    job, source = machine.add(), current_jobs(machine)
    machine.pause(until_us=NOW + MINUTE)
    key = source.health_key()
    assert source.health_lookup()(job) is Health.PAUSED
    machine.now += MINUTE
    assert source.health_key() != key
    assert source.health_lookup()(job) is Health.HEALTHY


def test_sql_reads_the_jobs_file_of_an_earlier_release(machine, tmp_path):
    machine.add()
    file = JobsFile(tmp_path)
    file.write(current_jobs(machine))
    pq.write_table(pq.ParquetFile(file.path).read().drop_columns("health"), file.path)
    tables = PublishedTables(tmp_path, 60, 100)
    query = ValidatedQuery("", frozenset({"jobs"}), False, frozenset(), True)
    with tables.database(query, QueryRequest(sql="", limit=1)) as (db, _):
        assert db.execute("SELECT name, health FROM jobs").fetchall() == [("a", None)]
    tables.close()
