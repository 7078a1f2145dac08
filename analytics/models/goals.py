"""Decides which values of a measure are good, from the job's document or the measure's name."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from msgspec import structs

from analytics.models.runs import Runs
from engine.model.jobs.job import Better, MetricGoal

DURATION: Final = "duration_ms"
"""The name under which an owner sets a goal for the duration."""
_MODEL_ERRORS: Final = frozenset(
    (
        "brier",
        "logloss",
        "loss",
        "mae",
        "mape",
        "mse",
        "perplexity",
        "rmse",
        "rmsle",
        "smape",
        "wape",
    )
)
_LOWER_IS_BETTER: Final = _MODEL_ERRORS | {
    *(
        "dropped",
        "duplicates",
        "error",
        "errors",
        "failed",
        "failures",
        "invalid",
        "lag",
        "latency",
    ),
    *("missing", "null", "nulls", "rejected", "rejects"),
}
_HIGHER_IS_BETTER: Final = frozenset(
    ("acc", "accuracy", "auc", "auroc", "f1", "ndcg", "precision", "r2", "recall")
)


def goal_of(runs: Runs) -> MetricGoal:
    """Return the goal of a series. Unless its owner has set a direction, its name gives one."""
    return named_goal(runs.metric or DURATION, runs.goals)


def named_goal(name: str, goals: Sequence[MetricGoal]) -> MetricGoal:
    """Return the goal of the measure with this name, given the goals that its job has."""
    goal = next((goal for goal in goals if goal.name == name), MetricGoal(name=name))
    return goal if goal.better else structs.replace(goal, better=usual_direction(name))


def usual_direction(name: str) -> Better:
    """Return the direction that is better for a metric with a well-known word in its name.

    >>> [usual_direction(name).value for name in ("val/AUC", "rowsRejected", "rows", "non_null")]
    ['higher', 'lower', 'neither', 'neither']
    >>> usual_direction("test_neg_log_loss").value
    'higher'
    """
    words = _words(name)
    is_lower, is_higher = bool(words & _LOWER_IS_BETTER), bool(words & _HIGHER_IS_BETTER)
    if is_lower == is_higher or words & {"no", "non", "not", "without"}:
        return Better.NEITHER
    # scikit-learn negates its errors, so that a higher score is always better.
    return Better.LOWER if is_lower and "neg" not in words else Better.HIGHER


def watches_falls(goal: MetricGoal) -> bool:
    """Return whether an unusual fall is an anomaly. A bound replaces that test on its own side."""
    return goal.better is not Better.LOWER and goal.at_least is None


def watches_rises(goal: MetricGoal) -> bool:
    """Return whether an unusual rise is an anomaly."""
    return goal.better is not Better.HIGHER and goal.at_most is None


def watches_zeros(goal: MetricGoal) -> bool:
    """Return whether a zero is an anomaly. A model without any error had no data to get wrong."""
    return watches_falls(goal) or (
        goal.at_least is None and bool(_words(goal.name) & _MODEL_ERRORS)
    )


def _words(name: str) -> set[str]:
    return set(re.findall(r"[a-z\d]+", re.sub(r"(?<=[a-z])(?=[A-Z])", " ", name).lower()))
