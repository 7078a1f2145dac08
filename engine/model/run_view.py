"""A view of runs: which runs a chart shows, what it measures, and how it is drawn."""

from __future__ import annotations

from typing import Annotated, Final, Literal, NamedTuple, Self

from pydantic import AfterValidator, Field, model_validator

from engine.model.validation.checked import Checked

Statistic = Literal["median", "mean", "p95", "max", "total"]
METRIC: Final = "metric:"
TAG: Final = "tag:"
OUTPUT: Final = "output:"
INPUT: Final = "input:"
TOP_MAX: Final = 100
INTERVALS_S: Final = {"minute": 60, "hour": 3_600, "day": 86_400, "week": 604_800}


class Measure(NamedTuple):
    """A number of each run.

    Attributes:
        sql: an expression over the view `runs`. It is NULL for the runs that do not count.
        statistic: how the runs are summarized by default.
        is_tally: whether a run only counts as 0 or 1, so that no other statistic makes sense.
    """

    title: str
    sql: str
    unit: Literal["ms", "bytes", "count", "share", "money", "exact"]
    statistic: Statistic = "median"
    is_tally: bool = False


MEASURES: Final = {
    "duration": Measure("Duration", "duration_ms", "ms"),
    "lateness": Measure("Lateness", "lateness_ms", "ms"),
    "runs": Measure("Runs", "1", "count", "total", is_tally=True),
    "failures": Measure("Failures", "if(is_failure, 1, NULL)", "count", "total", is_tally=True),
    "failure_rate": Measure(
        "Failure rate",
        "CASE WHEN is_failure THEN 1 WHEN is_success THEN 0 END",
        "share",
        "mean",
        is_tally=True,
    ),
    "attempts": Measure("Attempts", "attempts", "exact", "mean"),
    "cpu": Measure("CPU time", "cpu_ms", "ms"),
    "memory": Measure("Peak memory", "peak_memory_bytes", "bytes"),
    "cost": Measure("Cost", "cost", "money", "total"),
}
GROUPINGS: Final = {
    "job": "job",
    "namespace": "namespace",
    "host": "node_id",
    "version": "job_version::VARCHAR",
    "status": "status",
    "trigger": "trigger",
    "cause": "cause",
    "weekday": "dayname(local_start)",
    "hour": "strftime(local_start, '%H:00')",
}
"""The SQL for each grouping. `local_start` is the run's start in the chart's time zone."""


def _one_of(names: tuple[str, ...], *prefixes: str) -> AfterValidator:
    def check(name: str) -> str:
        if name not in names and not (name.startswith(prefixes) and name not in prefixes):
            named = " or ".join(f"{prefix}NAME" for prefix in prefixes)
            raise ValueError(f"must be one of {', '.join(filter(None, names))}, or {named}")
        return name

    return AfterValidator(check)


Text = Annotated[str, Field(max_length=2_000, pattern=r"^[^\x00]*$")]


class RunView(Checked):
    """The runs that a chart shows, and how it draws them. Its period is given separately."""

    kind: Literal["series", "bars", "distribution", "heatmap", "calendar", "scatter"] = "series"
    """The type of chart."""
    jobs: Annotated[list[Text], Field(max_length=100)] = Field(default=[])
    """Jobs by name or ID. Defaults to all."""
    namespace: Text = ""
    """Only the runs in this namespace."""
    tag: Text = ""
    """Only jobs with this tag, such as team:data."""
    measure: Annotated[
        Text,
        _one_of((*MEASURES,), METRIC),
        Field(description=f"One of {', '.join(MEASURES)}, or metric:NAME."),
    ] = "duration"
    statistic: Literal["", "median", "mean", "p95", "max", "total"] = ""
    """How runs are summarized. The default depends on the measure."""
    by: Annotated[
        Text,
        _one_of(("", *GROUPINGS), TAG, OUTPUT, INPUT),
        Field(
            description=f"The grouping: one of {', '.join(GROUPINGS)}, tag:KEY, output:NAME or "
            "input:NAME."
        ),
    ] = ""
    against: Annotated[Text, _one_of(("", *MEASURES), METRIC)] = ""
    """The measure on the x axis of a scatter plot."""
    previous: bool = False
    """Whether to overlay the previous period."""
    interval: Literal["", "minute", "hour", "day", "week"] = ""
    """The time that each value of a series summarizes. By default, it follows from the period."""
    top: Annotated[int, Field(ge=0, le=TOP_MAX)] = 0
    """How many groups are shown, from the highest. The default is as many as are readable."""
    scale: Literal["", "linear", "log"] = ""
    """The value axis of a series of durations. By default, a wide range is logarithmic."""

    @model_validator(mode="after")
    def _check_options(self) -> Self:
        for option in ("statistic", "by", "against", "previous", "interval", "top", "scale"):
            if getattr(self, option) and option not in options_of(self.kind, self.measure):
                raise ValueError(
                    f"{option} does not apply to a {self.kind} chart of {self.measure}"
                )
        if self.kind == "scatter" and not self.against:
            raise ValueError("a scatter plot needs a second measure in against")
        for name in filter(is_tally, (self.measure, self.against)):
            if self.kind in KINDS_OF_SINGLE_RUNS:
                raise ValueError(f"a single run has no {name}; choose a measure such as duration")
        return self


DEFAULT_GROUPINGS: Final = {"bars": "job", "heatmap": "weekday", "calendar": "weekday"}
KINDS_OF_SINGLE_RUNS: Final = ("distribution", "scatter")
_OPTIONS: Final = {
    "series": {"statistic", "by", "previous", "interval", "top", "scale"},
    "bars": {"statistic", "by", "previous", "top"},
    "distribution": {"by", "previous", "top"},
    "heatmap": {"statistic", "by", "top"},
    "calendar": {"statistic"},
    "scatter": {"by", "against", "top"},
}


def is_tally(measure: str) -> bool:
    """Return whether a measure only counts runs."""
    return measure in MEASURES and MEASURES[measure].is_tally


def options_of(kind: str, measure: str) -> set[str]:
    """Return the optional fields of a view that apply to a type of chart."""
    options = _OPTIONS[kind] - ({"statistic"} if is_tally(measure) else set())
    is_duration = measure in MEASURES and MEASURES[measure].unit == "ms"
    return options if is_duration else options - {"scale"}


def measure_named(metric: str) -> str:
    """Return the measure for a metric of the detectors, for which the duration has no name."""
    return {"": "duration", "cpu_ms": "cpu", "peak_memory_bytes": "memory"}.get(
        metric, METRIC + metric
    )
