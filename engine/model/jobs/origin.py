"""The origin of a job version: the feature that made it, and what that feature needs later."""

from __future__ import annotations

from enum import StrEnum
from typing import Final, Literal

from engine.core.value import Value

Measure = Literal["jobs", "cpu", "memory"]
MONTH_S: Final = 30 * 86_400
COMMENT_MAX: Final = 500


class OriginKind(StrEnum):
    """The feature that made a job version. An `EDIT` is a change that no feature looks up again."""

    EDIT = "edit"
    RECOMMENDATION = "recommendation"
    TRIAL = "trial"
    KEPT_TRIAL = "kept_trial"
    BULK_EDIT = "bulk_edit"
    BALANCE = "balance"
    PLAN = "plan"
    IMPORT = "import"


class PredictedSaving(Value, frozen=True, kw_only=True):
    """The failed runs, milliseconds and retries that a change should save in `period_s`."""

    period_s: int
    failures: int
    time_ms: int
    retries: int


class PredictedPeak(Value, frozen=True, kw_only=True):
    """The peak that a plan predicts for the machine of a job that it moves."""

    measure: Measure
    value: float


class VersionOrigin(Value, frozen=True, kw_only=True):
    """Why a job has a new version.

    Attributes:
        batch: the ID that the versions of one bulk edit, balancing or plan share.
        note: the reason for the change, for people.
    """

    kind: OriginKind = OriginKind.EDIT
    batch: str = ""
    note: str = ""
    saving: PredictedSaving | None = None
    peak: PredictedPeak | None = None

    @property
    def comment(self) -> str:
        """The comment to display with the version."""
        note = self.note
        if saving := self.saving:
            period = "30 days" if saving.period_s == MONTH_S else f"{saving.period_s} s"
            note += (
                f" (predicted saving in {period}: {saving.failures} failed runs, "
                f"{saving.time_ms} ms, {saving.retries} retries)"
            )
        if peak := self.peak:
            note += f"predicted peak of {peak.measure}: {peak.value:.2f}"
        match self.kind:
            case OriginKind.RECOMMENDATION | OriginKind.KEPT_TRIAL:
                return f"advice: {note}"
            case OriginKind.TRIAL:
                return f"trial: {note}"
            case OriginKind.BULK_EDIT:
                return f"bulk {self.batch}: {note}"[:COMMENT_MAX]
            case OriginKind.BALANCE | OriginKind.PLAN:
                return f"balance {self.batch}: {note}"
            case OriginKind.IMPORT:
                return "imported again"
            case OriginKind.EDIT:
                return note
