"""Budgets: limits on what selected jobs may cost per period."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Final, Literal

from pydantic import Field, field_validator

from engine.core.ids import JobId
from engine.model.jobs.selectors import selects
from engine.model.kinds import Spec, kind
from engine.model.validation.checked import (
    Description,
    JobNames,
    JobTags,
    Names,
    TimeZone,
    reference_schema,
)

AMOUNT_MIN: Final = 1e-15
"""Costs are counted in whole multiples of this many dollars, so a smaller budget would be zero."""


@kind("budget", plural="budgets", is_global=True)
class BudgetSpec(Spec):
    """A spending limit that alerts before it is exceeded; without filters, it covers all jobs."""

    amount: Annotated[float, Field(gt=0, le=1e12)]
    """The budget for each period, in dollars."""
    period: Literal["day", "week", "month", "quarter", "year"] = "month"
    """The calendar period to which the amount applies."""
    timezone: TimeZone = "UTC"
    """The IANA time zone in which periods begin and end."""
    namespaces: Annotated[Names, Field(json_schema_extra=reference_schema("namespace"))] = ()
    """Count only the jobs in these namespaces."""
    teams: Annotated[Names, Field(json_schema_extra=reference_schema("team"))] = ()
    """Count only the jobs in namespaces that these teams own."""
    jobs: JobNames = ()
    tags: JobTags = ()
    alert_at: Annotated[int, Field(ge=1, le=100)] = 80
    """The percentage of the budget at which an alert is raised."""
    description: Description = ""

    @field_validator("amount")
    @classmethod
    def _check_amount(cls, amount: float) -> float:
        if amount < AMOUNT_MIN:
            raise ValueError(f"must be at least {AMOUNT_MIN:g} dollars")
        return amount

    @property
    def covers_all_jobs(self) -> bool:
        """Whether the budget has no filters, and so covers all jobs and idle machines."""
        return not (self.namespaces or self.teams or self.jobs or self.tags)

    def reads(self, namespace: str) -> tuple[str, ...]:
        """Return the namespaces whose costs the budget exposes."""
        return self.namespaces if self.namespaces and not self.teams else ("",)

    def covers(self, job_id: JobId, job: str, tags: Mapping[str, str], team: str) -> bool:
        """Return whether a job, named as `namespace/name`, counts toward the budget."""
        if self.namespaces and job.partition("/")[0] not in self.namespaces:
            return False
        if self.teams and team not in self.teams:
            return False
        return selects(self.jobs, self.tags, job_id, job, tags)
