"""Predicts the probability that a job's next run fails, is slow or starts late.

The model is a logistic regression on features known before the run, calibrated as in Platt (1999).
It is validated forward in time: each later block of runs is predicted by a model trained on the
runs before it. A prediction is only reported if its Brier score beats that of the base rate.
"""

from __future__ import annotations

import math
import warnings
from dataclasses import dataclass
from itertools import pairwise
from typing import Final

import numpy as np

from analytics.models.risk_features import COLUMNS, describe_feature
from analytics.stats.arrays import Bools, Floats

ALGORITHM: Final = "logistic_1"
"""Model version, which also identifies the feature set. Weights of other versions are ignored."""
RUNS_MIN: Final = 100
EVENTS_MIN: Final = 10
RUNS_MAX: Final = 10_000
FOLDS: Final = 5
FIRST_SHARE: Final = 0.4
CALIBRATION_SHARE: Final = 0.25
CALIBRATION_EVENTS_MIN: Final = 5
REGULARIZATION: Final = 1.0
"""The strength of the L2 penalty."""
SKILL_MIN: Final = 0.03
"""Minimum relative improvement of the Brier score over that of the base rate."""
MIN_STANDARD_ERRORS: Final = 1.0
"""The improvement must also exceed this many standard errors. Chance rarely passes both tests."""
BLOCKS: Final = 20
"""Number of blocks used for the standard error, because consecutive runs are correlated."""
BINS: Final = (0.0, 0.02, 0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1.0)
REASONS_MAX: Final = 3
REASON_MIN: Final = 0.1
_LOGIT_MAX: Final = 12.0


@dataclass(frozen=True, slots=True, kw_only=True)
class Weights:
    """The parameters of a fitted logistic regression, as plain numbers.

    A run's raw logit is `intercept + weights * (features - centre)`. The calibrated logit is
    `slope * raw + shift`.
    """

    intercept: float
    weights: tuple[float, ...]
    centre: tuple[float, ...]
    slope: float = 1.0
    shift: float = 0.0

    def logits(self, table: Floats) -> Floats:
        """Return the calibrated logit for each row of features."""
        raw = self.intercept + (table - np.array(self.centre)) @ np.array(self.weights)
        logits = np.clip(self.slope * raw + self.shift, -_LOGIT_MAX, _LOGIT_MAX)
        return np.asarray(logits, dtype=np.float64)

    def probabilities(self, table: Floats) -> Floats:
        """Return the calibrated probability for each row of features."""
        return np.asarray(1.0 / (1.0 + np.exp(-self.logits(table))))

    def to_numbers(self) -> dict[str, list[float]]:
        """Serialize the weights for storage in a model card."""
        return {
            "intercept": [_round_significant(self.intercept)],
            "weights": [_round_significant(weight) for weight in self.weights],
            "centre": [_round_significant(value) for value in self.centre],
            "calibration": [_round_significant(self.slope), _round_significant(self.shift)],
        }

    @classmethod
    def of_numbers(cls, numbers: dict[str, list[float]]) -> Weights:
        """Load the weights from the numbers stored in a model card."""
        slope, shift = numbers["calibration"]
        return cls(
            intercept=numbers["intercept"][0],
            weights=tuple(numbers["weights"]),
            centre=tuple(numbers["centre"]),
            slope=slope,
            shift=shift,
        )


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class ValidatedModel:
    """A fitted risk model and the results of validating it on held-out runs.

    Attributes:
        weights: the model fitted to all runs.
        brier: the mean squared error of the predicted probabilities.
        base_brier: the same error when always predicting the rate observed so far.
        base_rate: the fraction of all runs in which the event occurred.
        beats_base: whether the model is significantly better than the base rate.
        runs: the number of held-out runs.
        predicted, observed, counts: for each non-empty probability bin, the mean prediction, the
        observed rate and the number of runs.
    """

    weights: Weights
    brier: float
    base_brier: float
    base_rate: float
    beats_base: bool
    runs: int
    predicted: tuple[float, ...]
    observed: tuple[float, ...]
    counts: tuple[int, ...]


def train_and_validate(table: Floats, happened: Bools) -> ValidatedModel | None:
    """Fit a risk model and validate it forward in time. None if there is too little data.

    Args:
        table: the features of each run, oldest first.
        happened: whether the event, such as a failure or a slow run, occurred in each run.
    """
    table, happened = table[-RUNS_MAX:], happened[-RUNS_MAX:]
    size = len(happened)
    if size < RUNS_MIN or _minority_count(happened) < EVENTS_MIN:
        return None
    edges = np.linspace(FIRST_SHARE, 1.0, FOLDS + 1) * size
    predictions, base, outcomes = [], [], []
    for begin, end in pairwise(edges.astype(int)):
        before = happened[:begin]
        rate = (before.sum() + 0.5) / (len(before) + 1)
        weights = fit(table[:begin], before)
        unseen = table[begin:end]
        predictions.append(weights.probabilities(unseen) if weights else np.full(len(unseen), rate))
        base.append(np.full(len(unseen), rate))
        outcomes.append(happened[begin:end])
    predicted, floor, truth = (
        np.concatenate(predictions),
        np.concatenate(base),
        np.concatenate(outcomes),
    )
    gain = (floor - truth) ** 2 - (predicted - truth) ** 2
    final = fit(table, happened)
    assert final is not None  # both outcomes occur often enough
    bins = _reliability(predicted, truth)
    return ValidatedModel(
        weights=final,
        brier=float(((predicted - truth) ** 2).mean()),
        base_brier=float(((floor - truth) ** 2).mean()),
        base_rate=float(happened.mean()),
        beats_base=_is_significant_gain(gain, floor - truth),
        runs=len(truth),
        predicted=tuple(bucket[0] for bucket in bins),
        observed=tuple(bucket[1] for bucket in bins),
        counts=tuple(bucket[2] for bucket in bins),
    )


def fit(table: Floats, happened: Bools) -> Weights | None:
    """Fit a calibrated risk model, or return None if all runs had the same outcome.

    If there are enough events, the calibration is fitted on the last quarter of the runs, using a
    model of the rest.
    """
    if happened.all() or not happened.any():
        return None
    slope, shift = 1.0, 0.0
    cut = int(len(happened) * (1 - CALIBRATION_SHARE))
    later = happened[cut:]
    if _minority_count(later) >= CALIBRATION_EVENTS_MIN and _minority_count(happened[:cut]) > 0:
        slope, shift = _platt(
            _fit_uncalibrated(table[:cut], happened[:cut]).logits(table[cut:]), later
        )
    model = _fit_uncalibrated(table, happened)
    return Weights(
        intercept=model.intercept,
        weights=model.weights,
        centre=model.centre,
        slope=slope,
        shift=shift,
    )


def _minority_count(happened: Bools) -> int:
    return int(min(happened.sum(), len(happened) - happened.sum()))


def _fit_uncalibrated(table: Floats, happened: Bools) -> Weights:
    centre = table.mean(axis=0)
    from sklearn.linear_model import LogisticRegression  # slow import, only needed for training

    model = LogisticRegression(alpha=REGULARIZATION, max_iter=300)
    with warnings.catch_warnings():
        # Ignore convergence warnings: the weights are validated like any others.
        warnings.simplefilter("ignore")
        model.fit(table - centre, happened)
    weights = tuple(float(weight) for weight in model.coef_[0])
    return Weights(
        intercept=float(model.intercept_[0]),
        weights=weights,
        centre=tuple(float(value) for value in centre),
    )


def _platt(logits: Floats, happened: Bools) -> tuple[float, float]:
    """Fit Platt scaling and return (slope, shift).

    A slope that would invert the model is dropped.
    """
    from sklearn.linear_model import LogisticRegression  # slow import

    model = LogisticRegression(alpha=1.0).fit(logits[:, None], happened)
    slope = float(model.coef_[0][0])
    return (slope, float(model.intercept_[0])) if slope > 0 else (1.0, 0.0)


def _is_significant_gain(gain: Floats, missed: Floats) -> bool:
    """Return whether a model beats the base rate both materially and significantly.

    Significance is measured over blocks of consecutive runs.

    Args:
        gain: for each run, how much lower the squared error is than the base rate's.
        missed: the base rate's error for each run.
    """
    means = np.array([part.mean() for part in np.array_split(gain, BLOCKS)])
    error = means.std(ddof=1) / math.sqrt(len(means))
    skill = gain.mean() / (missed**2).mean()
    return bool(skill >= SKILL_MIN and means.mean() > MIN_STANDARD_ERRORS * error)


def _reliability(predicted: Floats, outcomes: Bools) -> list[tuple[float, float, int]]:
    bin_indexes = np.clip(np.digitize(predicted, BINS) - 1, 0, len(BINS) - 2)
    return [
        (
            _round_significant(float(predicted[bin_indexes == index].mean())),
            _round_significant(float(outcomes[bin_indexes == index].mean())),
            int((bin_indexes == index).sum()),
        )
        for index in range(len(BINS) - 1)
        if (bin_indexes == index).any()
    ]


@dataclass(frozen=True, slots=True)
class RiskFactor:
    """A factor behind a predicted probability: its description and its effect on the log-odds."""

    text: str
    weight: float


def risk_factors(weights: Weights, row: Floats, fire_hour: int) -> list[RiskFactor]:
    """Return the factors that most raise or lower a run's risk, strongest first.

    Effects are relative to an average run of the job.

    Args:
        weights: the fitted model.
        row: the features of the run.
        fire_hour: the hour of the week of the run's fire time, in the job's time zone.
    """
    parts = weights.slope * np.array(weights.weights) * (row - np.array(weights.centre))
    factors: list[RiskFactor] = []
    for index in np.argsort(-np.abs(parts)):
        name, value = COLUMNS[index], float(row[index])
        if abs(parts[index]) < REASON_MIN or len(factors) == REASONS_MAX:
            break
        factors.append(
            RiskFactor(
                describe_feature(name, value, fire_hour), _round_significant(float(parts[index]))
            )
        )
    return factors


def _round_significant(value: float) -> float:
    return float(f"{value:.5g}")


def numbers_of(tested: ValidatedModel) -> dict[str, list[float]]:
    """Return a model's weights and calibration data, for storage in its model card."""
    return tested.weights.to_numbers() | {
        "reliability_predicted": list(tested.predicted),
        "reliability_observed": list(tested.observed),
        "reliability_runs": [float(count) for count in tested.counts],
    }
