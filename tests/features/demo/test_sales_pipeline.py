"""Tests of the demo's pipeline on a real node that runs no commands. They share one load."""

from __future__ import annotations

import re
from collections.abc import Iterator
from datetime import date, timedelta
from typing import Any

import pytest

from app.features.demo.sales_code import FOLDER
from tests.kit.cluster import HTTP, ROOT, Node, cluster, wait_for

pytestmark = pytest.mark.slow

LOAD = "/api/v1/demo?company=true&history=60d"
JOB = "jobs/demo-data/sales"
RUNS = "workflows/demo-data/sales/runs"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with cluster(tmp_path_factory.mktemp("sales"), 1) as nodes:
        (node,) = nodes.nodes
        node.request("POST", LOAD)
        wait_for(lambda: len(runs_of(node)) == 60)
        yield node


def get(node: Node, path: str) -> Any:
    return node.request("GET", f"/api/v1/{path}")


def sql(node: Node, query: str) -> Any:
    return node.request("POST", "/api/v1/sql", json={"sql": query})["rows"]


def runs_of(node: Node) -> Any:
    return get(node, f"{JOB}/executions?limit=100")["executions"]


def log_of(node: Node, step: Any) -> list[str]:
    log = get(node, f"executions/{step['execution_id']}/logs")
    assert log["state"] == "complete"
    return [line["text"] for line in log["lines"]]


def test_the_tutorial_shows_the_code_of_the_demo() -> None:
    page = (ROOT / "docs/getting-started/pipeline-tutorial.md").read_text()
    shown = dict(re.findall(r"```python\n# (\w+\.py)\n(.*?)```", page, re.DOTALL))
    names = ("sales.py", "revenue.py", "feed.py")
    assert shown == {name: (FOLDER / name).read_text() for name in names}


def test_it_is_disabled_and_says_that_it_is_synthetic(node: Node) -> None:
    job = get(node, JOB)
    assert (job["enabled"], job["next_run"], job["covers"]) == (False, None, "previous-day")
    assert "synthetic" in job["description"]
    assert job["last_run"] == runs_of(node)[0]["scheduled_time"]


def test_each_day_has_one_run_and_the_code_changed_once(node: Node) -> None:
    runs = runs_of(node)
    last_day = date.fromisoformat(runs[0]["date"])
    assert [run["date"] for run in runs] == [str(last_day - timedelta(age)) for age in range(60)]
    assert [run["status"] for run in runs] == ["failed"] + ["success"] * 59
    assert [run["job_version"] for run in runs] == [2] * 20 + [1] * 40
    (change,) = get(node, f"{JOB}/code/changes?from_version=1")["files"]
    assert change["name"] == "revenue.py"
    assert '+    revenue = paid.groupby("hour")' in change["diff"]
    assert "pandas" in str(get(node, f"{JOB}/code?version=1")["packages"])


def test_the_results_of_both_versions_follow_from_their_orders(node: Node) -> None:
    revenue = "SELECT run_date, hour, round(sum(amount), 2) FROM run_file('demo-data/sales', {})"
    order = " GROUP BY ALL ORDER BY ALL LIMIT 900"
    for day in (run["date"] for run in runs_of(node)[1::58]):
        on_day = f" WHERE run_date = '{day}'"
        paid = revenue.format("'orders.parquet'") + on_day + " AND status = 'paid'" + order
        assert (
            sql(node, paid) == sql(node, revenue.format("'hourly.parquet'") + on_day + order) != []
        )
    days = "SELECT count(DISTINCT run_date) FROM run_file('demo-data/sales', 'hourly.parquet')"
    assert sql(node, days) == [[59]]


def test_a_success_has_a_chart_and_profiles_that_match_its_tables(node: Node) -> None:
    run = runs_of(node)[1]
    path = f"executions/{run['id']}/files"
    files = {file["name"]: file["table"] for file in get(node, path)["files"]}
    assert files.keys() == {"orders/orders.parquet", "hourly/hourly.parquet", "chart/chart.json"}
    chart = HTTP.get(f"{node.url}/api/v1/{path}/download?name=chart/chart.json").json()
    assert run["date"] in chart["layout"]["title"]["text"]
    steps = get(node, f"{RUNS}/{run['id']}")["node_states"]
    for step in ("orders", "hourly"):
        profile = files[name := f"{step}/{step}.parquet"]
        table = get(node, f"{path}/table?name={name}&limit=10000")
        assert profile["rows"] == len(table["rows"])
        assert profile["columns"] == [column | {"missing": 0} for column in table["columns"]]
        assert not any(None in row for row in table["rows"])
        metrics = get(node, f"executions/{steps[step]['execution_id']}")["metrics"]
        assert metrics == {f"{step}.rows": profile["rows"]}
    assert log_of(node, steps["orders"]) == [
        f"downloaded {files['orders/orders.parquet']['rows']} synthetic orders"
    ]


def test_the_last_night_failed_on_the_renamed_column(node: Node) -> None:
    run = get(node, f"{RUNS}/{runs_of(node)[0]['id']}")
    orders, hourly, chart = run["node_states"].values()
    assert (orders["status"], hourly["status"], chart["status"]) == ("success", "failed", "skipped")
    assert log_of(node, orders)[-1] == "feed format is now v2"
    assert log_of(node, hourly)[-1] == run["cause_line"] == "KeyError: 'Column not found: amount'"
    path = f"executions/{hourly['execution_id']}/files"
    frames = get(node, f"{path}/stack")["exceptions"][0]["frames"]
    assert [frame["function"] for frame in frames] == ["hourly", "by_hour"]
    source = HTTP.get(f"{node.url}/api/v1/{JOB}/code/download?name={frames[-1]['file']}").text
    assert '["amount"]' in source.splitlines()[frames[-1]["line"] - 1]
    (paid,) = (each["table"] for each in frames[-1]["variables"] if each["name"] == "paid")
    assert [column["name"] for column in paid["columns"]] == ["id", "hour", "status", "total"]
    assert "orders/orders.parquet" in [
        file["path"] for file in get(node, f"{path}/upstream")["files"]
    ]
    data, log = get(node, f"executions/{run['id']}/changes")["changes"]
    assert data["text"].startswith("`orders` lost the column `amount`, and gained `total`.")
    assert log["text"] == "One new line in `orders`: `feed format is now v2`"
    (work,) = get(node, "work?outstanding=true&job=demo-data/sales")["work"]
    assert work["execution_id"] == run["id"]


def test_loading_again_adds_nothing_and_removal_leaves_nothing(node: Node) -> None:
    """Runs last, because it removes the shared demo."""
    runs = runs_of(node)
    assert node.request("POST", LOAD)["created"] == 0
    assert (runs_of(node), get(node, JOB)["version"]) == (runs, 2)
    step = get(node, f"{RUNS}/{runs[0]['id']}")["node_states"]["hourly"]["execution_id"]
    node.request("DELETE", "/api/v1/demo")
    for path in (f"{JOB}/code", f"executions/{runs[1]['id']}/files", f"executions/{step}/logs"):
        assert HTTP.get(f"{node.url}/api/v1/{path}").status_code == 404
    for table in ("executions", "attempts", "run_metrics", "workflow_steps"):
        assert sql(node, f"SELECT count(*) FROM {table}") == [[0]], table
