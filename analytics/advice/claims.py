"""The claim behind a recommendation. Its gain, sentence, chart, query and trial all read it."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from enum import IntEnum
from functools import cached_property
from typing import NamedTuple

import numpy as np

from analytics.advice.comparison import Effect
from analytics.advice.gains import Prediction, predict
from analytics.advice.job_history import JobHistory, Mask
from engine.core.clock import SECOND_US, rfc3339
from engine.core.english import counted
from engine.model.jobs.canary import TrialClaim
from engine.model.parameter import quote_literal


class Group(NamedTuple):
    """A number of runs, how many of them failed, and the median duration of the others."""

    runs: int
    failed: int
    median_ms: float | None


class Selection(NamedTuple):
    """The scheduled runs of a job that are compared, which are consecutive, and the affected."""

    history: JobHistory
    compared: Mask
    affected: Mask


@dataclass(frozen=True)
class Evidence:
    """Runs that are split into the affected ones and the rest.

    Attributes:
        condition: what the affected runs have in common, such as "at 02:00".
        condition_sql: the same as a condition on a row of the view `runs`, which is named `run`.
    """

    selections: Sequence[Selection]
    condition: str
    condition_sql: str

    @cached_property
    def groups(self) -> tuple[Group, Group]:
        """The figures of the affected runs, and those of the rest."""
        return self._group(is_affected=True), self._group(is_affected=False)

    def _group(self, *, is_affected: bool) -> Group:
        parts = [
            history.runs.only(compared & (affected == is_affected))
            for history, compared, affected in self.selections
        ]
        took_ms = np.concatenate([runs.duration_ms[runs.succeeded] for runs in parts])
        return Group(
            runs=sum(map(len, parts)),
            failed=sum(int(runs.failed.sum()) for runs in parts),
            median_ms=float(np.median(took_ms)) if len(took_ms) else None,
        )

    @property
    def sql(self) -> str:
        """A query for the compared runs, whose column `affected` splits them."""
        jobs = ", ".join(quote_literal(history.job.id) for history, _, _ in self.selections)
        times = np.concatenate([history.runs.at_us[mask] for history, mask, _ in self.selections])
        return (
            "SELECT id, job, scheduled_time, status, duration_ms,\n"  # noqa: S608  # IDs are quoted
            f"    {self.condition_sql} AS affected\n"
            "FROM runs AS run\n"
            f"WHERE job_id IN ({jobs}) AND trigger = 'schedule'\n"
            "    AND (is_success OR is_failure) AND started_at IS NOT NULL\n"
            f"    AND scheduled_time BETWEEN '{rfc3339(int(times.min()))}'"
            f" AND '{rfc3339(int(times.max()))}'\n"
            "    AND id NOT IN (SELECT execution_id FROM injections)\n"
            "ORDER BY affected DESC, scheduled_time DESC"
        )


class Cause(IntEnum):
    """The kinds of cause that a claim can have, the most specific first."""

    NEIGHBOUR = 1
    HOUR = 2
    TARGET = 3
    EDIT = 4


@dataclass(frozen=True, kw_only=True, eq=False)
class Claim:
    """States that a cause has `effects` on the `affected` scheduled runs of a job.

    Attributes:
        subject: whose runs the evidence consists of.
        other_cause: what the history cannot separate from the cause, if anything.
    """

    history: JobHistory
    cause: Cause
    affected: Mask
    evidence: Evidence
    effects: Sequence[Effect] = ()
    neighbour: JobHistory | None = None
    subject: str = "it"
    other_cause: str = ""

    def chance_of(self, measure: str) -> float:
        """Return the p-value of the effect on a measure, or 1 if none is claimed."""
        return next((each.chance for each in self.effects if each.measure == measure), 1.0)

    @property
    def chance(self) -> float:
        """The p-value of the affected runs being worse in either measure."""
        return min([1.0, *(2 * effect.chance for effect in self.effects)])

    @property
    def sentence(self) -> str:
        """The claim in words."""
        affected, rest = self.evidence.groups
        parts = [
            f"takes {value:.1f} times as long {condition}, on {affected.runs:,} of "
            f"{affected.runs + rest.runs:,} runs"
            if measure == "duration"
            else f"failed {affected.failed:,} of {affected.runs:,} times {condition}, in "
            f"{counted(max(1, episodes), 'outage')}, against {rest.failed:,} of "
            f"{rest.runs:,} otherwise"
            for (measure, value, _, _, episodes, _), condition in zip(
                self.effects, (self.evidence.condition, "then"), strict=False
            )
        ]
        doubt = self.other_cause and f"; only a trial can rule out {self.other_cause} as the cause"
        return f"{self.subject} {', and '.join(parts)}{doubt}"

    @cached_property
    def prediction(self) -> Prediction:
        """The saving if the affected runs do as well as the others."""
        runs, saved = self.history.runs.only(self.affected), np.zeros((3, 3))
        for effect in self.effects:
            values = np.array([effect.value, effect.low, effect.high])
            if effect.measure == "failures":
                saved[:, 0] = values * min(len(runs), runs.failed.sum() / effect.value)
            else:
                saved[:, 1] = (1 - 1 / values) * runs.duration_ms[runs.succeeded].sum()
        if self.neighbour:  # how often the two meet is uncertain too
            error = 1.96 * np.sqrt((1 - self.affected[self.affected.argmax() :].mean()) / len(runs))
            saved *= np.c_[[1, max(0, 1 - error), 1 + error]]
        if self.other_cause:
            saved[1] = 0
        return predict(self.history.all_runs, saved.clip(0), runs.at_us[0])

    def applies(self, shift_s: int) -> Mask:
        """Return the scheduled runs that would have met the neighbour `shift_s` later, or all."""
        own, other = self.history, self.neighbour
        starts_us = own.starts_us + shift_s * SECOND_US
        return other.is_running(starts_us, own.usual_us) if other else starts_us > 0

    def for_trial(self, shift_s: int) -> TrialClaim:
        """Return what a trial of a move by `shift_s` has to store in order to test the claim."""
        least = {effect.measure: float(effect.low) for effect in self.effects}
        return TrialClaim(
            slower=least.get("duration"),
            failing=least.get("failures"),
            neighbour=self.neighbour.job.id if self.neighbour else "",
            length_us=self.history.usual_us,
            shift_us=shift_s * SECOND_US,
        )
