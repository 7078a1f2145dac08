"""The runs behind a recommendation. Its claim, its chart and its query all come from them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

import numpy as np

from analytics.advice.comparison import MIN_FAILURE_RATE_INCREASE, MIN_FAILURES, MIN_SLOWDOWN
from analytics.advice.job_history import JobHistory, Mask
from engine.core.clock import rfc3339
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
    def claim(self) -> str:
        """The difference in words, to follow the name of the job."""
        affected, rest = self.groups
        claims = []
        if affected.median_ms and rest.median_ms and len(self.selections) == 1:
            slower = affected.median_ms / rest.median_ms
            if slower >= MIN_SLOWDOWN:
                count = f"{affected.runs:,} of {affected.runs + rest.runs:,} runs"
                claims.append(f"takes {slower:.1f} times as long {self.condition}, on {count}")
        failing = affected.failed / affected.runs - rest.failed / rest.runs
        if not claims or (failing >= MIN_FAILURE_RATE_INCREASE and affected.failed >= MIN_FAILURES):
            claims.append(
                f"failed {affected.failed:,} of {affected.runs:,} times "
                f"{'then' if claims else self.condition}, against {rest.failed:,} of "
                f"{rest.runs:,} otherwise"
            )
        return ", and ".join(claims)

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
