"""A quick run of the benchmark that measures recommendations and their trials together."""

from __future__ import annotations

import pytest

from tests.bench.claims_and_trials import AMBIGUOUS, CONFLICTS, HARMLESS, measure


@pytest.mark.parametrize("scenario", CONFLICTS[:2])
def test_a_conflict_is_fixed(scenario):
    assert measure(scenario, 20)[1] >= 0.8


@pytest.mark.parametrize("scenario", HARMLESS)
def test_no_move_is_recommended_that_would_not_help(scenario):
    assert measure(scenario, 40)[0] <= 0.05


def test_a_trial_rules_out_what_the_history_cannot():
    assert measure(AMBIGUOUS, 20)[1] <= 0.05


def test_a_new_nightly_neighbour_is_not_taken_for_a_level_shift():
    assert measure("threefold since it was added", 10)[1] >= 0.8
