"""The cluster's retention policy: how long the history is kept, and where."""

from __future__ import annotations

from typing import Annotated, Final

from pydantic import AfterValidator, Field, model_validator

from engine.core.clock import DAY_US
from engine.core.durations import parse_duration
from engine.core.errors import InvalidDocument
from engine.model.kinds import Spec, kind
from engine.model.validation.checked import Checked, Description

FOREVER: Final = "forever"
NAME: Final = "default"
"""The name of the cluster's one retention policy."""


def days_of(text: str) -> int | None:
    """Convert a duration such as "90d" or "2160h" to whole days, or "forever" to None."""
    if text == FOREVER:
        return None
    try:
        days, rest = divmod(parse_duration(text), DAY_US)
    except InvalidDocument:
        days = rest = 0
    if days < 1 or rest:
        raise ValueError(f"{text[:60]!r} is not a whole number of days; write 90d, or {FOREVER}")
    return days


def _is_days(text: str) -> str:
    days_of(text)
    return text


def check_rule_scope(namespace: str, job: str) -> None:
    """Raise `ValueError` unless a retention rule names either a namespace or a job."""
    if bool(namespace) == bool(job):
        raise ValueError(
            "a retention rule needs either a namespace or a job; for example, {job: "
            "shop/orders, keep: 7d}"
        )
    if job and "/" not in job and not job.startswith("job_"):
        raise ValueError(f"{job!r} has no namespace; write it as default/{job}")


def _check_results(keep: str, results: str) -> None:
    run_days, result_days = days_of(keep), days_of(results)
    if result_days is not None and (run_days is None or run_days > result_days):
        raise ValueError(
            f"a result is deleted with its run, so results: {results} needs keep: {results} or less"
        )


Days = Annotated[str, AfterValidator(_is_days)]
_RESULTS: Final = (
    "How long a run with files is kept if it is its period's current result. At least `keep`."
)


class RetentionRule(Checked):
    """The retention period for the runs of one namespace or one job."""

    keep: Annotated[Days, Field(description="How long its runs are kept: 7d, or forever.")]
    namespace: Annotated[str, Field(max_length=128)] = ""
    """The namespace."""
    job: Annotated[str, Field(max_length=300)] = ""
    """The job, as namespace/name."""
    results: Annotated[Days, Field(description=_RESULTS)] = FOREVER

    @model_validator(mode="after")
    def _check_scope(self) -> RetentionRule:
        check_rule_scope(self.namespace, self.job)
        _check_results(self.keep, self.results)
        if set(self.namespace + self.job) & set("*?["):
            raise ValueError("a retention rule takes no pattern; write one rule for each name")
        return self


@kind("retention", plural="retention_policies", is_global=True, guard="admin:cluster")
class RetentionSpec(Spec):
    """How long the history is kept, on all nodes and in cold storage. Its name is `default`."""

    keep: Annotated[
        Days, Field(description="How long runs are kept if no rule matches: 90d, or forever.")
    ] = FOREVER
    results: Annotated[Days, Field(description=_RESULTS)] = FOREVER
    rules: Annotated[tuple[RetentionRule, ...], Field(max_length=1_000)] = ()
    """Other periods for some runs. The first match applies."""
    incidents: Annotated[
        Days, Field(description="How long resolved incidents and anomalies are kept.")
    ] = FOREVER
    keep_on_nodes: Annotated[
        Days, Field(description="How long the nodes keep runs that are also in cold storage.")
    ] = FOREVER
    description: Description = ""

    @model_validator(mode="after")
    def _check_periods(self) -> RetentionSpec:
        _check_results(self.keep, self.results)
        return self

    def name_problem(self, name: str) -> str:
        return "" if name == NAME else f"a cluster has one retention policy, which is named {NAME}"
