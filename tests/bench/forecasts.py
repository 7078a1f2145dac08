"""Benchmark of forecasts against seasonal naive, and of risks against the base rate.

Forecasts use series bundled with statsmodels, so nothing is downloaded: CO2 at Mauna Loa, sunspots,
El Nino, US real GDP and the Nile. Risks use the demo history, which ends on a fixed day so that
results are reproducible.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import pairwise

import numpy as np
from statsmodels.datasets import co2, elnino, macrodata, nile, sunspots

from analytics.demo.generator import synthetic_history
from analytics.models.failure_risk import ValidatedModel, train_and_validate
from analytics.models.forecast.back_test import Series, forecast
from analytics.models.risk_features import RiskOutcome, features_of_runs
from analytics.models.runs import Runs
from engine.core.clock import DAY_US
from engine.model.runs.execution import Status
from engine.model.runs.finished_run import FinishedRun
from tests.bench.table import Row

END_US = 20_000 * DAY_US


def forecasts() -> Iterator[Row]:
    """Report MASE and coverage on the series, then Brier scores and demo calibration."""
    for name, values, period in public_series():
        result = forecast(Series(values=values, periods=(period,)), period, horizon=max(4, period))
        mase = f"{result.mase:.2f} / {result.naive_mase:.2f} / {result.coverage:.0%}"
        label = f"{name}, {len(values)} values: MASE of the blend / of the floor / coverage"
        yield Row(label, mase)
    pooled = _Pooled()
    for name, runs in demo_runs().items():
        for outcome in RiskOutcome:
            features = features_of_runs(runs, outcome)
            tested = train_and_validate(features.table, features.labels)
            if tested is None:
                continue
            pooled.add(tested)
            verdict = "shown" if tested.beats_base else "not shown"
            scores = f"{tested.brier:.4f} / {tested.base_brier:.4f}, {verdict}"
            yield Row(f"demo, {name} {outcome.value}: Brier score / of the base rate", scores)
    for predicted, observed, count in pooled.bins():
        yield Row(
            f"demo, shown models said {predicted:.1%}: came, of {count} unseen runs",
            f"{observed:.1%}",
        )


def public_series() -> Iterator[tuple[str, np.ndarray, int]]:
    """Yield (name, values, season length in steps) for each series."""
    monthly = co2.load_pandas().data["co2"].resample("MS").mean().interpolate()
    yield "CO2 by month", monthly.to_numpy(), 12
    yield "sunspots by year", sunspots.load_pandas().data["SUNACTIVITY"].to_numpy(), 11
    yield "El Nino by month", elnino.load_pandas().data.iloc[:, 1:].to_numpy().ravel(), 12
    yield "US real GDP by quarter", macrodata.load_pandas().data["realgdp"].to_numpy(), 4
    yield "Nile by year", nile.load_pandas().data["volume"].to_numpy(dtype=float), 1


def demo_runs() -> dict[str, Runs]:
    """Return the demo history's runs by job name."""
    by_name: dict[str, list[FinishedRun]] = {}
    for run in synthetic_history(END_US):
        by_name.setdefault(run.name, []).append(run)
    return {name: _runs(job_runs) for name, job_runs in by_name.items()}


def _runs(finished: list[FinishedRun]) -> Runs:
    scheduled = np.array([run.scheduled_us for run in finished], dtype=np.int64)
    began = np.array([run.started_us or 0 for run in finished], dtype=np.int64)
    ended = np.array([run.completed_us for run in finished], dtype=np.int64)
    return Runs(
        ids=np.arange(len(finished)).astype(str),
        at_us=scheduled,
        duration_ms=(ended - began) / 1000,
        lateness_ms=(began - scheduled) / 1000,
        failed=np.array([run.status is Status.FAILED for run in finished]),
        attempts=np.ones(len(finished), dtype=np.int64),
        version=np.ones(len(finished), dtype=np.int64),
    )


@dataclass
class _Pooled:
    """Calibration data pooled over all models that beat the base rate."""

    shown: list[tuple[float, float, int]] = field(default_factory=list)

    def add(self, tested: ValidatedModel) -> None:
        if tested.beats_base:
            self.shown += zip(tested.predicted, tested.observed, tested.counts, strict=True)

    def bins(self) -> Iterator[tuple[float, float, int]]:
        edges = (0.0, 0.02, 0.1, 0.3, 0.6, 0.9, 1.01)
        for low, high in pairwise(edges):
            part = [group for group in self.shown if low <= group[0] < high]
            count = sum(group[2] for group in part)
            if count:
                predicted = sum(group[0] * group[2] for group in part) / count
                yield predicted, sum(group[1] * group[2] for group in part) / count, count
