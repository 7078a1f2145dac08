"""Inputs and API documents that one job's recommendations and the ranked list share."""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping

import numpy as np

from analytics.advice.preview import DAYS
from analytics.advice.retry import AttemptRecovery
from analytics.advice.slots import Slot
from analytics.stats.hours import hours_of_week
from app.features.advice.schemas import TimeSlot
from engine.core.clock import HOUR_US


def hourly_load(starts: Mapping[int, int], timezone: str) -> list[float]:
    """Average `DAYS` days of `hourly_starts` to starts per minute, by local hour of day."""
    if not starts:
        return [0.0] * 24
    at_us = np.array(list(starts), dtype=np.int64) * HOUR_US
    hours = hours_of_week(at_us, timezone) % 24
    totals = np.bincount(hours, weights=np.array(list(starts.values())), minlength=24)
    return [float(total) / (DAYS * 60) for total in totals]


def slot_document(slot: Slot) -> TimeSlot:
    return {
        "hour": slot.hour,
        "score": round(slot.score, 4),
        "success_rate": slot.success_rate,
        "success_low": slot.success_low,
        "runs": slot.runs,
        "failures": slot.failures,
        "duration_ms": finite_or_none(slot.duration_ms),
        "lateness_ms": finite_or_none(slot.lateness_ms),
        "load": slot.load,
    }


def recovery_documents(recoveries: Iterable[AttemptRecovery]) -> list[dict[str, int]]:
    return [
        {"attempt": recovery.attempt, "tried": recovery.attempted, "cured": recovery.recovered}
        for recovery in recoveries
    ]


def finite_or_none(value: float) -> float | None:
    return value if math.isfinite(value) else None
