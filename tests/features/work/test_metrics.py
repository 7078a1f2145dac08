"""A period that ran several times has one value of each metric."""

import re

from pages.jobs.metric_charts import Series, current_values, series_of
from tests.kit.cluster import ROOT


async def load_twice(pipeline, **fields):
    """Run three nights without rows, and then the first two again. Return the job and metric."""
    job = await pipeline.add("load-orders", "0 2 * * *", **fields)
    pipeline.metrics = {"rows": 0}
    pipeline.run_until("13 09:00")
    pipeline.metrics = {"rows": 7}
    await pipeline.repair(
        job["id"], which="all", since="2027-03-11T00:00Z", until="2027-03-13T00:00Z"
    )
    await pipeline.repair(job["id"], since="1d", mark_wrong=True, note="no rows")
    assert pipeline.api_node.history.wait_for(pipeline.view.applied_index, 10)
    (metric,) = (await pipeline.call(f"jobs/{job['id']}/metrics"))["metrics"]
    return job, metric


def values_of(current):
    return tuple(value["value"] for value in current.values())


async def test_a_period_has_the_value_of_its_latest_success(pipeline):
    job, metric = await load_twice(pipeline, covers="previous-day")
    current = current_values(job, Series("rows", metric["latest"]), "UTC")
    assert [f"{day:%F}" for day in current] == ["2027-03-10", "2027-03-11", "2027-03-12"]
    assert (values_of(current), metric["count"], metric["p50"]) == ((7, 7, 0), 3, 7)
    await pipeline.call(f"jobs/{job['id']}/trigger", {})
    assert pipeline.api_node.history.wait_for(pipeline.view.applied_index, 10)
    (metric,) = (await pipeline.call(f"jobs/{job['id']}/metrics"))["metrics"]
    assert (metric["count"], metric["min"]) == (3, 7)


async def test_other_jobs_list_every_run_and_chart_the_current_values(pipeline):
    job, metric = await load_twice(pipeline)
    current = current_values(job, Series("rows", metric["latest"]), "UTC")
    assert [f"{time:%d %H:%M}" for time in current] == ["11 02:00", "12 02:00", "13 02:00"]
    assert (values_of(current), metric["count"]) == ((7, 7, 0), 5)


async def test_the_manuals_query_returns_each_days_current_value(pipeline):
    await load_twice(pipeline)
    manual = (ROOT / "docs/monitoring/run-metrics.md").read_text()
    (query,) = re.findall(r"```sql\n(.*?)```", manual, re.DOTALL)
    pipeline.api_node.export()
    rows = (await pipeline.call("sql", {"sql": query}))["rows"]
    assert rows == [["2027-03-11", 7], ["2027-03-12", 7], ["2027-03-13", 0]]


def test_a_fan_out_is_charted_as_the_mean_of_its_latest_entries():
    newest_first = [
        ("12", "a", 30),
        ("12", "b", 10),
        ("12", "a", 0),
        ("11", "b", 4),
        ("11", "a", 2),
    ]
    latest = [
        {"scheduled_time": day, "step_work": f"{day}/{entry}", "value": value}
        for day, entry, value in newest_first
    ]
    series = series_of({"name": "rows", "count": 5, "latest": latest})
    assert [value["value"] for value in series.values] == [20, 3]
    assert "mean" in series.title
