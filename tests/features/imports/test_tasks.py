"""Tests that imported Airflow DAGs keep their fire times and task dependencies."""

from __future__ import annotations

from datetime import datetime
from typing import Any

import pytest

from app.features.imports.importers.airflow_dags import steps_of, timetables_of
from app.features.imports.importers.importer import ImportOptions
from engine.core.clock import from_datetime, to_datetime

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


def dag(cron: str, *tasks: dict[str, Any], kind: str = "CronTriggerTimetable") -> dict[str, Any]:
    settings = {"expression": cron, "timezone": "Europe/Berlin"}
    timetable = {"__type": f"airflow.timetables.trigger.{kind}", "__var": settings}
    return {"dag_id": "d", "timetable": timetable, "tasks": [{"__var": task} for task in tasks]}


@pytest.mark.parametrize(("cron", "start", "times"), RECORDED)
def test_fire_times_match_those_recorded_from_airflow(cron: str, start: str, times: str) -> None:
    (timetable,) = timetables_of(dag(cron))
    assert timetable.fires is not None
    expected = times.split(", ")
    fire_times = timetable.fires(from_datetime(datetime.fromisoformat(start)), len(expected))
    assert [f"{to_datetime(fire_time):%d %H:%M}" for fire_time in fire_times] == expected


def test_tasks_and_trigger_rules_become_steps_and_edges() -> None:
    graph = dag(
        "0 4 * * *",
        {"task_id": "a.b", "task_type": "BashOperator", "bash_command": "date", "retries": 2}
        | {"downstream_task_ids": ["c", "d"]},
        {"task_id": "c", "task_type": "PythonOperator", "execution_timeout": 60.0},
        {"task_id": "d", "task_type": "EmptyOperator", "trigger_rule": "all_done"},
    )
    steps = steps_of("d", graph, {}, timetables_of(graph)[0], ImportOptions())
    first, second, third = steps.nodes.values()
    assert (first["name"], first["config"]["run"]) == ("a.b", "date")
    assert first["retry_policy"]["max_attempts"] == 3
    assert second["config"]["run"].startswith("airflow tasks test d c ")
    assert (second["timeout"], third["condition"]) == ("60s", "all_complete")
    assert steps.edges == [
        {"source_node": "a-b", "target_node": "c"},
        {"source_node": "a-b", "target_node": "d", "condition": "complete"},
    ]


def test_a_data_interval_timetable_passes_the_previous_interval() -> None:
    task = {"task_id": "c", "task_type": "PythonOperator"}
    graph = dag("0 4 * * *", task, kind="CronDataIntervalTimetable")
    (node,) = steps_of("d", graph, {}, timetables_of(graph)[0], ImportOptions()).nodes.values()
    assert "$CHRONOS_SCHEDULED_TIME 1 day ago" in node["config"]["run"]
