"""A stand-in for the `airflow` package, which runs the tasks of `airflow-runs.json`.

It has the behaviour of Airflow 3.3 that the importer must cope with: `tasks test` exits with 0
whatever the task's state, logs to standard output, deletes the DAG run that it created with its
XComs, and infers the data interval that ends at the logical date.
"""

import contextlib
import json
import os
import re
import subprocess
import sys
from datetime import datetime, timedelta
from pathlib import Path
from tempfile import TemporaryDirectory
from types import ModuleType, SimpleNamespace
from typing import cast

__version__ = "3.3.2"


class DailyTimetable:
    def infer_manual_data_interval(self, *, run_after):
        end = run_after.replace(hour=0, minute=0, second=0, microsecond=0)
        return SimpleNamespace(start=end - timedelta(days=1), end=end)


class DAG:
    timetable = DailyTimetable()

    def __init__(self, dag_id):
        home = Path(os.environ["AIRFLOW_HOME"])
        dags = [row["dag"] for row in json.loads((home / "dags.json").read_text())]
        (tasks,) = (dag["tasks"] for dag in dags if dag["dag_id"] == dag_id)
        self.tasks = {task["__var"]["task_id"]: task["__var"] for task in tasks}
        self.xcom = home / f"{dag_id}.xcom"

    def test(self, *, logical_date):
        states = [self.run(name, logical_date, 1) for name in ("chosen", "python")]
        return SimpleNamespace(state="failed" if "failed" in states else "success")

    def run(self, task_id, date, try_number):
        """Run a task, and return its state."""
        task = self.tasks[task_id]
        sys.stdout.write(f"[DAG TEST] starting task_id={task_id}\n")
        if function := task.get("python_callable_name"):
            if function == "fail_once" and try_number != 1:
                self.xcom.write_text("rows-5")
                return "success"
            sys.stdout.write("the load failed\n" if "fail" in function else "")
            return {"fail": "failed", "skip": "skipped", "fail_once": "up_for_retry"}[function]
        interval = self.timetable.infer_manual_data_interval(run_after=date)
        values = {
            "ds": date.date(),
            "data_interval_start": interval.start.date(),
            "data_interval_end": interval.end.date(),
            "ti": self.xcom.read_text() if self.xcom.exists() else None,
        }
        command = re.sub(r"{{ (\w+).*?}}", lambda name: str(values[name[1]]), task["bash_command"])
        with TemporaryDirectory() as directory:
            status = subprocess.call(["bash", "-c", command], cwd=directory)
        sys.stdout.write(f"exit code {status}\n")
        return {0: "success", 99: "skipped"}.get(status, "failed")


def _get_ti(task, map_index, *, logical_date_or_run_id):
    run = SimpleNamespace(logical_date=datetime.fromisoformat(logical_date_or_run_id))
    run_id = f"__airflow_temporary_run_{logical_date_or_run_id}__"
    return SimpleNamespace(dag_run=run, run_id=run_id, state=None, try_number=0), True


task_command = SimpleNamespace(_get_ti=_get_ti)


def create_session():
    return contextlib.nullcontext(SimpleNamespace(merge=lambda row: row))


def main():
    _, kind, _, dag_id, *task_id, date = sys.argv
    dag = DAG(dag_id)
    if kind == "dags":
        if dag.test(logical_date=datetime.fromisoformat(date)).state == "failed":
            sys.exit("DagRun failed")
        return
    task = SimpleNamespace(dag=dag)
    instance, is_new_run = task_command._get_ti(task, -1, logical_date_or_run_id=date)
    instance.state = dag.run(*task_id, instance.dag_run.logical_date, instance.try_number)
    if is_new_run:
        dag.xcom.unlink(missing_ok=True)


if __name__ == "airflow":
    for module in ("__main__", "cli", "cli.commands", "utils", "utils.session"):
        sys.modules[f"airflow.{module}"] = sys.modules[__name__]
    sys.modules["pendulum"] = cast(ModuleType, SimpleNamespace(parse=datetime.fromisoformat))
