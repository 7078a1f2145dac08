"""A period that ran several times has one value of each metric."""

import re

from analytics.models.runs import metric_series
from engine.history.readable import read_job_metrics
from pages.jobs.metric_charts import Series, current_values, series_of
from tests.kit.cluster import ROOT
from tests.kit.pipeline import TARGET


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


async def test_a_period_has_the_value_of_its_result(pipeline):
    job, metric = await load_twice(pipeline, covers="previous-day")
    current = current_values(job, Series("rows", metric["latest"]), "UTC")
    assert [f"{day:%F}" for day in current] == ["2027-03-10", "2027-03-11"]
    assert (values_of(current), metric["count"], metric["p50"]) == ((7, 7), 2, 7)
    await pipeline.call(f"jobs/{job['id']}/trigger", {})
    pipeline.metrics = {"rows": 1}
    await pipeline.call(f"jobs/{job['id']}/trigger", {"inputs": {"day": "a trial"}})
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
        {"scheduled_time": day, "item": "ab".index(entry), "value": value}
        for day, entry, value in newest_first
    ]
    series = series_of({"name": "rows", "count": 5, "latest": latest})
    assert [value["value"] for value in series.values] == [20, 3]
    assert "mean" in series.title


async def test_each_entry_of_a_real_fan_out_has_its_latest_value(pipeline):
    step = {"type": "http", "each": "['a', 'b']", "config": {"url": TARGET + "${{ item }}"}}
    flow = {"name": "flow", "schedule": "0 2 * * *", "covers": "previous-day", "enabled": True}
    created = await pipeline.call("workflows", flow | {"nodes": {"fit": step}})
    pipeline.metrics = {"auc": 0.5}
    pipeline.run_until("11 09:00")
    pipeline.metrics = {"auc": 0.9}
    await pipeline.run_date("flow", 10)
    history, step_id = pipeline.api_node.history, f"{created['id']}.fit"
    assert history.wait_for(pipeline.view.applied_index, 10)

    (metric,) = (await pipeline.call(f"jobs/{step_id}/metrics"))["metrics"]
    assert {value["item"] for value in metric["latest"]} == {0, 1}
    assert [value["value"] for value in series_of(metric).values] == [0.9]
    with history.cursor() as db:
        (judged,) = metric_series(read_job_metrics(db, [step_id], 10))[step_id]
    assert (len(judged), [*judged.current_values().duration_ms]) == (4, [0.9])
