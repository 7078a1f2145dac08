"""Tests that run imported DAGs on a real node.

Their tasks run in the real Airflow that `CHRONOS_AIRFLOW` names, or else in a fake one. After
changing `DAGS`, record their export again in `tests/data/imports/airflow-runs.json`.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from tests.kit.airflow import set_up_airflow
from tests.kit.cluster import Cluster, Node, wait_for

pytestmark = pytest.mark.slow

RUN_S = 600
DAGS = """
from datetime import datetime, timedelta
from pathlib import Path

from airflow.timetables.interval import CronDataIntervalTimetable

try:
    from airflow.providers.standard.operators.bash import BashOperator
    from airflow.providers.standard.operators.python import BranchPythonOperator, PythonOperator
    from airflow.sdk import DAG
    from airflow.sdk.exceptions import AirflowSkipException
except ImportError:  # Airflow 2
    from airflow import DAG
    from airflow.exceptions import AirflowSkipException
    from airflow.operators.bash import BashOperator
    from airflow.operators.python import BranchPythonOperator, PythonOperator

FOLDER = Path(__file__).parents[2]
DAILY = dict(
    schedule=CronDataIntervalTimetable("0 0 * * *", "UTC"),
    start_date=datetime(2026, 1, 1),
    catchup=False,
)
INTERVAL = "{{ ds }} {{ data_interval_start | ds }} {{ data_interval_end | ds }}"


def record(name, text="", **options):
    command = f"echo {text} > {FOLDER}/{name}"
    return BashOperator(task_id=name, bash_command=command, **options)


def fail():
    raise RuntimeError("the load failed")


def skip():
    raise AirflowSkipException("nothing is new")


def fail_once(ti):
    if ti.try_number == 1:
        fail()
    return "rows-5"


with DAG("failing", **DAILY):
    bash = BashOperator(task_id="bash", bash_command="echo {{ ds }}; exit 1")
    python = PythonOperator(task_id="python", python_callable=fail)
    bash >> [record("after_bash"), record("cleanup", trigger_rule="all_done")]
    python >> [record("after_python"), record("unless_failed", trigger_rule="none_failed")]

with DAG("skipping", **DAILY):
    bash = BashOperator(task_id="bash", bash_command="exit 99")
    python = PythonOperator(task_id="python", python_callable=skip)
    plain, skipped = record("plain"), record("after_skip")
    bash >> skipped >> record("after_skipped")
    python >> record("after_exception")
    for rule in ("all_success", "all_done", "none_failed", "none_failed_min_one_success"):
        [python, skipped] >> record(f"none_ran_{rule}", trigger_rule=rule)
        [python, plain] >> record(f"one_ran_{rule}", trigger_rule=rule)
    [bash, python] >> record("none_ran_one_success", trigger_rule="one_success")
    [bash, plain] >> record("one_ran_one_success", trigger_rule="one_success")

with DAG("retrying", **DAILY):
    flaky = PythonOperator(
        task_id="flaky", python_callable=fail_once, retries=1, retry_delay=timedelta(seconds=1)
    )
    flaky >> record("received", "{{ ti.xcom_pull(task_ids='flaky') }} " + INTERVAL)
    [flaky, *(record(f"part{number}") for number in range(5))] >> record("joined", "$PWD")

with DAG("branching", **DAILY):
    choose = BranchPythonOperator(task_id="choose", python_callable=lambda: "chosen")
    chosen = record("chosen", INTERVAL)
    choose >> [chosen, record("not_chosen")]
    chosen >> PythonOperator(task_id="python", python_callable=fail)
"""


@dataclass(frozen=True)
class Imported:
    """A node that has imported `DAGS`, and the folder in which their tasks create files."""

    node: Node
    folder: Path
    environment: dict[str, str]
    report: dict[str, Any]

    def run(self, name: str) -> tuple[dict[str, Any], set[str]]:
        """Run a workflow, and return the run and the names of the files that it created."""
        before, path = {*self.folder.iterdir()}, f"/api/v1/workflows/default/{name}"
        workflow = self.node.request("GET", path)
        for step in workflow["nodes"].values():  # instead of installing Airflow in /usr/bin
            if step["type"] == "command":
                step["config"]["env"] = step["config"].get("env", {}) | self.environment
        self.node.request("PATCH", path, json={"nodes": workflow["nodes"]})
        run = self.node.request("POST", f"{path}/trigger")["id"]
        execution = f"/api/v1/executions/{run}"
        wait_for(lambda: self.node.request("GET", execution)["completed_at"], RUN_S, "its end")
        ended = self.node.request("GET", execution) | self.node.request("GET", f"{path}/runs/{run}")
        return ended, {file.name for file in {*self.folder.iterdir()} - before}


@pytest.fixture(scope="module")
def imported(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Imported]:
    folder = tmp_path_factory.mktemp("airflow")
    airflow = set_up_airflow(folder / "home", DAGS)
    config = folder / "config.json"
    config.write_text(json.dumps({"dispatcher": {"commands": {"modes": ["host"]}}}))
    nodes = Cluster(folder / "nodes", 1)
    (node,) = nodes.nodes
    node.flags = ("--config", str(config))
    try:
        nodes.start()
        path = "/api/v1/imports/airflow?here=true"
        items = node.request("POST", path, content=airflow.export)["items"]
        yield Imported(node, folder, airflow.environment, {item["name"]: item for item in items})
    finally:
        nodes.stop()


def interval_of(run: dict[str, Any]) -> str:
    """Return the logical date and data interval of a daily DAG's run, as `INTERVAL` renders it."""
    end = datetime.fromisoformat(run["scheduled_time"]).date()
    start = end - timedelta(days=1)
    return f"{start} {start} {end}\n"


def test_only_the_branching_dag_differs(imported: Imported) -> None:
    assert {name: item["differs"] for name, item in imported.report.items()} == {
        "failing": [],
        "skipping": [],
        "retrying": [],
        "branching": [
            "runs as a single step, one task at a time, because choose chooses which tasks run"
        ],
    }


def test_a_failed_task_fails_its_step(imported: Imported) -> None:
    run, files = imported.run("failing")
    assert (run["status"], files) == ("failed", {"cleanup"})
    for name, cause in (("bash", "exit code 1"), ("python", "the load failed")):
        step = imported.node.request(
            "GET", f"/api/v1/executions/{run['node_states'][name]['execution_id']}"
        )
        assert step["status"] == "failed"
        assert cause in json.dumps(step)


def test_a_skipped_task_skips_later_tasks_as_their_trigger_rules_say(imported: Imported) -> None:
    run, files = imported.run("skipping")
    assert run["status"] == "success", run
    assert files == {
        *("plain", "none_ran_all_done", "none_ran_none_failed", "one_ran_all_done"),
        *("one_ran_none_failed", "one_ran_none_failed_min_one_success", "one_ran_one_success"),
    }
    assert run["node_states"]["after_skip"]["status"] == "skipped"


def test_a_retried_task_passes_its_xcom_and_has_the_right_interval(imported: Imported) -> None:
    run, _ = imported.run("retrying")
    assert run["status"] == "success", run
    assert (imported.folder / "received").read_text() == f"rows-5 {interval_of(run)}"
    assert not Path((imported.folder / "joined").read_text().strip()).exists()


def test_a_dag_that_runs_as_one_step_fails_with_its_task(imported: Imported) -> None:
    run, files = imported.run("branching")
    assert (run["status"], files) == ("failed", {"chosen"})
    assert (imported.folder / "chosen").read_text() == interval_of(run)
