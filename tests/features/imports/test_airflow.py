"""Tests that the Airflow importer converts each field of a DAG, or reports it."""

from __future__ import annotations

import copy
import json
import subprocess
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
from typing import Any

import pytest

from app.features.imports.importers.airflow_graph import SKIPPED
from app.features.imports.importers.files import ImportFile
from app.features.imports.importers.importer import ImportOptions, importers
from app.features.imports.importers.report import (
    ExistingJobs,
    ImportItem,
    plan_import,
    read_source_jobs,
)
from engine.core.clock import from_datetime, to_datetime
from tests.kit.engine.workflows import HTTP, names
from tests.kit.flows import Flows
from tests.kit.sizes import sampled

NOW = 1_800_000_000_123_456
SAMPLE = json.loads((Path(__file__).parents[2] / "data" / "imports" / "airflow.json").read_text())
SPRING, AUTUMN = "2026-03-28T22:00+00:00", "2026-10-24T22:00+00:00"
RECORDED = [
    ("30 2 * * *", SPRING, "29 01:30, 30 00:30, 31 00:30"),
    ("30 2 * * *", AUTUMN, "25 01:30, 26 01:30, 27 01:30"),
    ("0,30 2 * * *", SPRING, "29 01:00, 30 00:00, 30 00:30"),
    ("0,30 2 * * *", AUTUMN, "25 01:00, 25 01:30, 26 01:00"),
    ("*/30 * * * *", SPRING, "28 22:30, 28 23:00, 28 23:30, 29 00:00, 29 00:30, 29 01:00"),
    ("0 * * * *", AUTUMN, "24 23:00, 25 00:00, 25 01:00, 25 02:00, 25 03:00"),
    ("15 1-3 * * *", SPRING, "29 00:15, 29 01:15, 29 23:15"),
    ("15 1-3 * * *", AUTUMN, "24 23:15, 25 01:15, 25 02:15, 26 00:15"),
    ("0/15 3 * * *", SPRING, "29 01:00, 29 01:15, 29 01:30, 29 01:45, 30 01:00"),
    ("0 0 */5 * 1", AUTUMN, "25 23:00, 30 23:00, 31 23:00"),
]
"""Fire times from Airflow 3.3.2's CronTriggerTimetable for Europe/Berlin, in UTC."""


def task(name: str, *downstream: str, **fields: Any) -> dict[str, Any]:
    plain = {"task_type": "BashOperator", "bash_command": "date", "template_fields": ["env", "cwd"]}
    fields = plain | {"task_id": name, "downstream_task_ids": downstream} | fields
    return {"__type": "operator", "__var": fields}


def python_task(name: str, *downstream: str, **fields: Any) -> dict[str, Any]:
    return task(name, *downstream, **{"task_type": "PythonOperator", "bash_command": None} | fields)


def timetable(kind: str, **settings: Any) -> dict[str, Any]:
    return {"__type": f"airflow.timetables.trigger.{kind}", "__var": settings}


def dag(*tasks: dict[str, Any], cron: str = "0 4 * * *", **fields: Any) -> dict[str, Any]:
    schedule = timetable("CronTriggerTimetable", expression=cron, timezone="Europe/Berlin")
    fields = {"dag_id": "d", "timetable": schedule, "tasks": tasks or [task("a")]} | fields
    return {"__version": 3, "is_paused": False, "dag": fields}


def plan(row: dict[str, Any]) -> list[ImportItem]:
    files = [ImportFile("dags.json", json.dumps(row).encode())]
    jobs = read_source_jobs(importers.get("airflow"), files, ImportOptions())
    return plan_import(
        "airflow", jobs, namespace="default", enabled=True, present=ExistingJobs(), now=NOW
    )


def job_of(row: dict[str, Any]) -> dict[str, Any]:
    (item,) = plan(row)
    assert item.document is not None, item.source_job.reason
    return item.document


def nodes_of(row: dict[str, Any]) -> dict[str, Any]:
    return job_of(row)["dispatch"]["workflow"]["nodes"]


def runs_in_airflow(node: dict[str, Any]) -> bool:
    return "AIRFLOW_RUNNER" in node.get("config", {}).get("env", {})


@pytest.mark.parametrize(("cron", "start", "times"), RECORDED)
def test_fire_times_match_those_recorded_from_airflow(cron: str, start: str, times: str) -> None:
    (item,) = plan(dag(cron=cron))
    assert item.source_job.fires is not None
    expected = times.split(", ")
    fire_times = item.source_job.fires(from_datetime(datetime.fromisoformat(start)), len(expected))
    assert [f"{to_datetime(fire_time):%d %H:%M}" for fire_time in fire_times] == expected


@pytest.mark.parametrize(
    "row",
    [
        dag(cron="*/15 * * * *"),
        dag(python_task("only")),
        dag(python_task("a", "b"), task("b", bash_command="echo {{ ti.xcom_pull('a') }}")),
        dag(task("a", "b", "c"), task("b"), task("c", trigger_rule="all_done")),
        dag(task("a", pool="default_pool", depends_on_past=False), max_active_runs=1, catchup=True),
        dag(*(python_task("x" * 70 + str(n), "last") for n in range(12)), task("last")),
    ],
)
def test_an_ordinary_dag_has_no_warnings(row: dict[str, Any]) -> None:
    (item,) = plan(row)
    assert (item.outcome, item.differs, item.source_job.notes) == ("equal", (), ())


@pytest.mark.parametrize(
    ("row", "warning"),
    [
        (dag(task("a", depends_on_past=True)), "depends_on_past for a"),
        (dag(task("a", pool="one")), "the pool one is not imported"),
        (dag(task("a", queue="gpu")), "not imported: tasks.a.queue"),
        (dag(python_task("a", run_as_user="etl")), "not imported: tasks.a.run_as_user"),
        (dag(python_task("a", _is_mapped=True, partial_kwargs={"pool": "one"})), "kwargs.pool"),
        (dag(task("a", "b"), task("b", trigger_rule="all_done")), "fails if a fails"),
        (dag(task("a", "b"), task("b", trigger_rule="none_skipped")), "trigger rule none_skipped"),
        (dag(task("a", is_teardown=True)), "a is a setup or teardown task"),
        (dag(task("a"), task("b"), max_active_tasks=1), "may run 2 tasks at a time"),
        (dag(max_active_runs=3), "its concurrent runs to 3"),
        (dag(max_active_runs=1), "Airflow starts that run late"),
        (dag(has_on_failure_callback=True), "not imported: dag.has_on_failure_callback"),
        (dag(cron="0 4 * * * 30"), "sixth field"),
    ],
)
def test_a_setting_without_an_equivalent_is_reported(row: dict[str, Any], warning: str) -> None:
    (item,) = plan(row)
    assert warning in " ".join(item.differs)


@pytest.mark.parametrize(
    ("row", "reason"),
    [
        (dag(python_task("a", task_type="ExternalTaskSensor")), "waits for another DAG's run"),
        (dag(python_task("a", _task_module="airflow.operators.hitl")), "waits for input"),
        (dag(timetable=timetable("CronPartitionTimetable")), "each partition"),
        (dag(task("a", "b"), task("b", "a")), "cycle"),
    ],
)
def test_a_dag_that_cannot_run_is_refused(row: dict[str, Any], reason: str) -> None:
    (item,) = plan(row)
    assert item.outcome == "refused"
    assert reason in item.source_job.reason


@pytest.mark.parametrize(("skipped", "runs"), [("", True), ("a", True), ("ab", False)])
def test_a_task_after_two_branches_runs_if_one_of_them_ran(skipped: str, runs: bool) -> None:
    end = task("end", trigger_rule="none_failed_min_one_success")
    graph = job_of(dag(python_task("a", "end"), python_task("b", "end"), end))["dispatch"]
    nodes, edges = graph["workflow"]["nodes"], graph["workflow"]["edges"]
    flows = Flows(lambda name, _run: SKIPPED if name[-1] in skipped else "ok")
    flows.workflow(nodes | dict.fromkeys(("a", "b", "end"), HTTP), *edges)
    flows.run()
    assert ("end" in names(flows)) is runs


def test_tasks_and_trigger_rules_become_steps_and_edges() -> None:
    row = dag(
        task("a.b", "c", "d", "e", retries=2, cwd="/srv", run_as_user="etl", env={"A": "1"}),
        task("c", execution_timeout=60.0),
        python_task("d", task_type="EmptyOperator", trigger_rule="all_done"),
        task("e", trigger_rule="always"),
    )
    first, second, third, _ = nodes_of(row).values()
    assert (first["name"], first["retry_policy"]["max_attempts"]) == ("a.b", 3)
    assert (first["config"]["run"], first["config"]["user"]) == ("date", "etl")
    assert first["config"]["env"] == {"A": "1"}
    assert (second["timeout"], third["condition"]) == ("60s", "all_complete")
    assert (third["undoes"], "undoes" in second) == ([], False)
    assert job_of(row)["dispatch"]["workflow"]["edges"] == [
        {"source_node": "a-b", "target_node": "c"},
        {"source_node": "a-b", "target_node": "d", "condition": "complete"},
    ]


@pytest.mark.parametrize(
    "fields",
    [
        {"bash_command": "test -e new || exit 99"},
        {"bash_command": "echo $AIRFLOW_CTX_DAG_ID"},
        {"bash_command": "Truncated. You can change this behaviour in [core]..."},
        {"cwd": "/srv/{{ ds }}"},
        {"has_on_failure_callback": True},
    ],
)
def test_a_bash_task_that_relies_on_airflow_runs_there(fields: dict[str, Any]) -> None:
    nodes = nodes_of(dag(task("before", "a"), task("a", "after", **fields), task("after")))
    assert [name for name, node in nodes.items() if runs_in_airflow(node)] == ["before", "a"]


def test_a_step_fails_with_a_hint_if_airflow_is_not_installed(tmp_path: Path) -> None:
    command = nodes_of(dag(python_task("a")))["a"]["config"]["run"]
    done = subprocess.run(
        ["/bin/sh", "-c", command], env={"PATH": str(tmp_path)}, capture_output=True, check=False
    )
    assert done.returncode != 0
    assert b"Airflow was not found" in done.stderr


def test_only_a_dag_that_needs_airflow_has_a_remark_about_it() -> None:
    for row, phrase in ((dag(), "become commands"), (dag(python_task("a")), "/usr/bin/airflow")):
        (remark,) = plan(row)[0].source_job.remarks
        assert phrase in remark


def test_runs_that_depend_on_the_past_do_not_overlap() -> None:
    assert job_of(dag(task("a", depends_on_past=True)))["concurrency"] == "queue"


def test_a_paused_dag_stays_disabled() -> None:
    assert "is_paused" in importers.get("airflow").export[0]
    assert job_of(dag())["enabled"]
    assert not job_of(dag() | {"is_paused": True})["enabled"]
    (item,) = plan(dag(is_paused_upon_creation=True) | {"is_paused": None})
    assert item.source_job.is_off
    assert "does not say whether it is paused" in item.source_job.notes[0]


def test_each_cron_expression_of_a_dag_becomes_a_workflow() -> None:
    both = timetable("MultipleCronTriggerTimetable", expressions=["0 1 * * *", "0 2 * * *"])
    items = plan(dag(timetable=both))
    assert [item.document["schedule"] for item in items] == ["0 1 * * *", "0 2 * * *"]


DESCRIPTIVE = {
    *("fileloc", "relative_fileloc", "_processor_dags_folder", "tags", "edge_info", "ui_color"),
    *("template_fields_renderers", "_operator_name", "disable_bundle_versioning"),
}
REPEATED = {"task_group", "default_args"}
"""The DAG's tasks have the same information."""
READ_BY_AIRFLOW = {
    *("op_args", "op_kwargs", "op_kwargs_expand_input", "partial_kwargs", "template_fields"),
    *("template_ext", "python_callable_name", "interval", "env"),
}
"""Airflow reads these from the DAG's Python file whenever it runs the task."""


def paths_in(value: Any, path: tuple[Any, ...] = ()) -> Iterator[tuple[tuple[Any, ...], Any]]:
    """Yield the path and value of everything in a document that may affect the job."""
    yield path, value
    if isinstance(value, dict | list):
        for key, item in value.items() if isinstance(value, dict) else enumerate(value):
            if key not in DESCRIPTIVE | REPEATED | READ_BY_AIRFLOW:
                yield from paths_in(item, (*path, key))


def result_with(row: dict[str, Any], path: tuple[Any, ...], value: Any) -> list[Any]:
    """Return the jobs and the report for a DAG in which one value has been set."""
    parent = changed = copy.deepcopy(row)
    for key in path[:-1]:
        parent = parent[key]
    parent[path[-1]] = value
    return [(item.document, item.differs, item.source_job.reason) for item in plan(changed)]


@pytest.mark.parametrize("row", SAMPLE, ids=lambda row: row["dag"]["dag_id"])
def test_an_unknown_key_at_any_level_changes_the_result(row: dict[str, Any]) -> None:
    original = result_with(row, ("__version",), 3)
    for path, value in paths_in(row):
        if isinstance(value, dict):
            assert result_with(row, (*path, "unknown"), "x") != original, path


@pytest.mark.parametrize("name", sampled(["interval", "nightly"], quick=1))
def test_a_changed_value_changes_the_result(name: str) -> None:
    row = copy.deepcopy(next(row for row in SAMPLE if row["dag"]["dag_id"] == name))
    row["dag"]["start_date"] = 2e9  # a start in the past has no effect
    for entry in row["dag"]["tasks"]:
        entry["__var"] = task(entry["__var"]["task_id"])["__var"] | entry["__var"]
        entry["__var"].update(task_type="BashOperator", bash_command="date", _is_empty=False)
    original = result_with(row, ("__version",), 3)
    for path, value in paths_in(row):
        if path[-1:] in (("_task_module",), ("max_active_tasks",)) or path == ("dag", "timezone"):
            continue  # these have many equivalent values, and the timetable has its own time zone
        if isinstance(value, bool):
            assert result_with(row, path, not value) != original, path
        elif isinstance(value, int | float | str):
            other = f"{value}x" if isinstance(value, str) else value + 1
            assert result_with(row, path, other) != original, path


def test_the_limit_on_consecutive_failures_is_imported() -> None:
    (item,) = plan(dag(max_consecutive_failed_dag_runs=3))
    assert (item.outcome, item.source_job.document["pause_after_failures"]) == ("equal", 3)
