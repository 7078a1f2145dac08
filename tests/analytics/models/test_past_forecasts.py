"""Tests that past forecasts use only earlier data, and that losing models are withdrawn."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from analytics.models.forecast.load import HourlySeries
from analytics.models.past_forecasts import past_durations, past_load
from analytics.models.runs import Runs
from analytics.models.training import job_cards
from analytics.models.withdrawal import mark_withdrawal, withdrawn_at
from engine.core.clock import DAY_US, HOUR_US
from engine.model.model_card import ModelCard, ModelKind, Verdict


def noise(count: int) -> np.ndarray:
    return 1000 * np.exp(np.random.default_rng(2).normal(0, 0.1, count))


@pytest.mark.slow
def test_past_forecasts_do_not_know_the_day_that_they_forecast() -> None:
    values = noise(30 * 24)
    changed = values.copy()
    changed[-24:] *= 10
    for compute in (
        lambda series: past_load(HourlySeries(first=0, values=series), 5),
        lambda series: past_durations(Runs.of_values(np.arange(720) * HOUR_US, series), 5),
    ):
        usual, surprised = compute(values), compute(changed)
        assert len(usual) == 5 * 24
        assert [past.forecast for past in usual] == [past.forecast for past in surprised]
        assert 0.8 < np.mean([past.is_covered for past in usual]) < 0.98
        assert not any(past.is_covered for past in surprised[-24:])


def test_run_that_had_not_finished_is_not_used_for_a_past_forecast() -> None:
    forecasts = []
    for days_taken in (2, 3):
        durations = noise(60)
        durations[-2] = days_taken * DAY_US / 1000
        (past,) = past_durations(Runs.of_values(np.arange(60) * DAY_US, durations), 1)
        forecasts.append(past.forecast)
    assert forecasts[0] == forecasts[1]


@pytest.mark.slow
def test_risk_model_is_withdrawn_while_it_loses_on_recent_runs() -> None:
    hours = np.arange(3600)
    failed = (hours % 24 < 4) & (np.random.default_rng(3).random(len(hours)) < 0.9)
    failed[2400:2600] = hours[2400:2600] % 24 >= 20  # the failures move to other hours for a while
    runs = replace(Runs.of_values(hours * HOUR_US, noise(len(hours))), failed=failed)

    def train(count: int, previous: ModelCard | None) -> ModelCard:
        no_load = HourlySeries(first=0, values=np.zeros(0))
        cards = job_cards("job_1", no_load, runs.only(slice(count)), count * HOUR_US)
        return mark_withdrawal(next(c for c in cards if c.kind is ModelKind.FAILS), previous)

    shown = train(2400, None)
    assert shown.verdict is Verdict.SHOWN
    withdrawn = train(2600, shown)
    assert (withdrawn.verdict, withdrawn_at(withdrawn)) == (Verdict.NOT_SHOWN, 2600 * HOUR_US)
    assert withdrawn.why.startswith("withdrawn on 1970-04-19")
    assert withdrawn.why.endswith("on the latest 200 runs")
    assert withdrawn_at(train(2610, withdrawn)) == 2600 * HOUR_US
    returned = train(3600, withdrawn)
    assert (returned.verdict, withdrawn_at(returned)) == (Verdict.SHOWN, None)
