"""Sample DAGs from the `serialized_dag` table of Airflow 3.3."""

from __future__ import annotations

import json
from typing import Any

SAMPLE = "airflow.json"
OUTCOMES = {
    "xcom": "differs",
    "interval": "equal",
    "once": "differs",
    "nightly": "differs",
    "manual": "equal",
    "mapped": "differs",
    "branch": "differs",
}
OPTIONS = {"here": "true"}


def _dag(number: int) -> dict[str, Any]:
    cron = {"expression": f"{number % 60} 4 * * *", "timezone": "UTC"}
    kind = "airflow.timetables.trigger.CronTriggerTimetable"
    task = {"task_type": "BashOperator", "bash_command": f"date -d @{number}"}
    tasks = [
        {"task_id": "load", "downstream_task_ids": ["report"], **task},
        {"task_id": "report", **task},
    ]
    timetable = {"__type": kind, "__var": cron}
    return {"__version": 3, "dag": {"dag_id": f"d{number}", "timetable": timetable, "tasks": tasks}}


def many(count: int) -> str:
    """Return an export of `count` DAGs, one per line as psql prints them."""
    return "\n".join(json.dumps(_dag(number)) for number in range(count))
