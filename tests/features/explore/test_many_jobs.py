"""A chart of many jobs stays readable."""

import numpy as np
import pandas as pd
import pytest

from analytics.charts.plot import plot
from analytics.charts.view_chart import view_chart
from engine.model.run_view import RunView
from tests.kit.chart_history import ChartHistory, period_of, random_runs

PERIOD = period_of("2026-10-01", "2026-10-31")


@pytest.fixture(scope="module")
def figure_of():
    """Draws a view of three jobs. The first has an anomaly, and the others some far longer runs."""
    runs = random_runs(np.random.default_rng(0), 300, PERIOD.since_us, PERIOD.until_us)
    runs["duration_ms"] = np.where((runs.index < 9) & (runs.job_id != "job-0"), 900_000, 5_000)
    runs.loc[runs.index[runs.job_id == "job-1"][-1], "duration_ms"] = 0
    anomaly = {"id": "fin_1", "job_id": "job-0", "job_name": "job-0", "evidence": "slower"}
    times = {"first_at": pd.Timestamp("2026-09-01"), "last_at": pd.Timestamp("2026-10-30")}
    history = ChartHistory().fill(executions=runs, findings=pd.DataFrame([anomaly | times]))
    return lambda *jobs: plot(view_chart(history.run, RunView(jobs=[*jobs]), PERIOD).content)


def test_an_anomaly_shades_only_the_chart_of_its_job(figure_of):
    assert len(figure_of("job-0")["layout"]["shapes"]) == 1
    for figure in (figure_of(), figure_of("job-0", "job-1")):
        assert not figure["layout"]["shapes"]
        assert "anomaly" in [trace.get("name") for trace in figure["data"]]


def test_the_bands_have_different_colors(figure_of):
    assert len({trace["fillcolor"] for trace in figure_of()["data"] if "fill" in trace}) == 2


def test_a_wide_range_has_a_logarithmic_axis_that_hides_no_run(figure_of):
    figure = figure_of()
    assert figure["layout"]["yaxis"]["type"] == "log"
    assert min(figure["data"][0]["y"]) > 0
    assert "type" not in figure_of("job-0")["layout"]["yaxis"]
