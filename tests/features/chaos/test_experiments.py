"""Tests for when an experiment starts: on request, on a schedule or continuously."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Any

import pytest

from app.features.chaos.experiments import is_due
from engine.core.clock import SECOND_US, from_datetime
from engine.model.kinds.experiment import ExperimentSpec
from engine.model.trial import BROKEN, HELD, Trial

NOW = from_datetime(datetime(2026, 3, 3, 10, 0, 5, tzinfo=UTC))
MINUTE = 60 * SECOND_US
TUESDAYS = {"schedule": "0 10 * * TUE"}
ENDLESS = {"mode": "continuous"}


@pytest.mark.parametrize(
    ("spec", "trial", "begins"),
    [
        ({}, {}, False),
        (TUESDAYS, {}, True),
        (TUESDAYS, {"begun_us": NOW - SECOND_US}, False),
        ({"schedule": "0 10 * * WED"}, {}, False),
        ({"schedule": "59 9 * * TUE"}, {}, False),
        (TUESDAYS | {"mode": "manual"}, {}, False),
        (TUESDAYS | {"enabled": False}, {}, False),
        (TUESDAYS | {"enabled": False}, {"asked_us": NOW}, True),
        ({}, {"asked_us": 5, "halted_us": 6}, False),
        (ENDLESS, {}, True),
        (ENDLESS, {"begun_us": 1, "ended_us": NOW - MINUTE + 1, "verdict": HELD}, False),
        (ENDLESS, {"begun_us": 1, "ended_us": NOW - MINUTE, "verdict": HELD}, True),
        (ENDLESS, {"begun_us": 1, "ended_us": 9, "verdict": BROKEN}, False),
        (ENDLESS, {"begun_us": 1, "ended_us": 9, "halted_us": 5}, False),
        (ENDLESS, {"begun_us": 1, "ended_us": 9, "halted_us": 5, "asked_us": 20}, True),
        (ENDLESS | {"schedule": "* 9-15 * * MON-FRI"}, {}, True),
        (ENDLESS | {"schedule": "* 11-15 * * MON-FRI"}, {}, False),
    ],
)
def test_experiment_is_due_according_to_its_mode_and_last_run(
    spec: dict[str, Any], trial: dict[str, Any], begins: bool
) -> None:
    experiment = ExperimentSpec(fault="fails", duration="1m", **spec)
    assert is_due(experiment, Trial(**trial), NOW) is begins
