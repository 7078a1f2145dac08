"""A period that ran several times has one value of each metric."""

import re

from pages.jobs.metric_charts import Series, current_values_chart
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
    assert pipeline.door.history.wait_for(pipeline.view.applied_index, 10)
    (metric,) = (await pipeline.call(f"jobs/{job['id']}/metrics"))["metrics"]
    return job, metric


async def test_a_period_has_the_value_of_its_latest_success(pipeline):
    job, metric = await load_twice(pipeline, covers="previous-day")
    chart, _ = current_values_chart(job, Series("rows", metric["latest"]), "UTC")
    assert chart.labels == ("2027-03-10", "2027-03-11", "2027-03-12")
    assert (chart.series["rows"], metric["count"], metric["p50"]) == ((7, 7, 0), 3, 7)
    await pipeline.call(f"jobs/{job['id']}/trigger", {})
    assert pipeline.door.history.wait_for(pipeline.view.applied_index, 10)
    (metric,) = (await pipeline.call(f"jobs/{job['id']}/metrics"))["metrics"]
    assert (metric["count"], metric["min"]) == (3, 7)


async def test_other_jobs_list_every_run_and_chart_the_current_values(pipeline):
    job, metric = await load_twice(pipeline)
    chart, _ = current_values_chart(job, Series("rows", metric["latest"]), "UTC")
    assert [label[8:16] for label in chart.labels] == ["11 02:00", "12 02:00", "13 02:00"]
    assert (chart.series["rows"], metric["count"]) == ((7, 7, 0), 5)


async def test_the_manuals_query_returns_each_days_current_value(pipeline):
    await load_twice(pipeline)
    manual = (ROOT / "docs/monitoring/run-metrics.md").read_text()
    (query,) = re.findall(r"```sql\n(.*?)```", manual, re.DOTALL)
    pipeline.door.export()
    rows = (await pipeline.call("sql", {"sql": query}))["rows"]
    assert rows == [["2027-03-11", 7], ["2027-03-12", 7], ["2027-03-13", 0]]
