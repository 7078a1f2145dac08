"""The models of the objects in a job's document, other than its target."""

from __future__ import annotations

import re
import sys
from collections.abc import Mapping
from typing import Annotated, Any, Final

from pydantic import AliasChoices, BeforeValidator, Field, model_validator

from engine.core import limits
from engine.core.clock import SECOND_US
from engine.model.jobs.code import DIGEST, PACK_HINT
from engine.model.jobs.declared_inputs import InputType, declarations_in, looks_like_declaration
from engine.model.jobs.dependencies import DEPENDENCY_ALIASES, Condition
from engine.model.jobs.job import Better
from engine.model.jobs.region_config import Routing
from engine.model.validation.countries import country_code
from engine.model.validation.document_model import NO_DEFAULT, DocumentModel
from engine.model.validation.field_types import (
    EMPTY_IS_DEFAULT,
    Choice,
    Flag,
    IfGiven,
    Text,
    WrittenLike,
    duration,
    invalid_value,
    matching,
    number,
    read_list,
    read_names,
    whole_number,
)
from engine.model.validation.hints import shown

DEPENDENCIES_HINT: Final = "names of jobs, such as [extract, billing/close]"
METRICS_HINT: Final = (
    r"such as rows: response.json.count, rows: {pattern: 'COPY (\d+)'} or auc: {at_least: 0.8}"
)
_INPUTS_HINT: Final = "write a list, such as [{name: day, type: date}]"
_COMMIT: Final = re.compile(r"[0-9a-f]{40}|[0-9a-f]{64}")
_REGION: Final = re.compile(r"[\w.*?-]{1,128}", re.ASCII)
_INPUT_NAME: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_]{0,63}")

_Interval = Annotated[int, duration(1000, limits.CALL_TIMEOUT.maximum)]


class RetryPolicy(DocumentModel):
    """How a job retries failed attempts. Intervals are durations such as "1s"."""

    max_attempts: Annotated[int, whole_number(1, limits.ATTEMPTS.maximum), NO_DEFAULT] = 0
    """The number of attempts, including the first, from 1 to 200. By default, a request has 3, and
    a program or workflow has 1.
    """
    initial_interval_us: _Interval = Field("1s", alias="initial_interval", validate_default=True)
    """The backoff after the first failure. Jitter shortens each backoff by up to half."""
    max_interval_us: _Interval = Field("1m", alias="max_interval", validate_default=True)
    """The longest backoff, up to 24h."""
    multiplier: Annotated[float, number(1, 10)] = 2.0
    """The factor by which the backoff grows after each failure, from 1 to 10."""


class CodeReference(DocumentModel):
    """Identifies packed code."""

    REQUIRED = ("digest",)

    digest: Annotated[str, matching(DIGEST, "a SHA-256 hash", PACK_HINT)] = ""
    """The SHA-256 hash of the archive."""
    commit: Annotated[str, matching(_COMMIT, "a commit", "write its full ID"), NO_DEFAULT] = ""
    """The Git commit at which this code was first applied."""
    is_dirty: Flag = Field(False, alias="dirty")
    """Whether the folder had changes that were not in that commit."""

    @model_validator(mode="before")
    @classmethod
    def _check_packed(cls, written: Any) -> Any:
        if not isinstance(written, Mapping):
            raise invalid_value(f"{shown(written)} has not been packed", PACK_HINT)
        return written


def _read_upstream(value: Any) -> tuple[str, ...]:
    return read_names(value, limits.DEPENDENCIES.maximum, DEPENDENCIES_HINT)


class Dependencies(DocumentModel):
    """The other jobs that a job's runs wait for."""

    REQUIRED = ("depends_on",)

    depends_on: Annotated[tuple[str, ...], BeforeValidator(_read_upstream)] = Field(
        (), validation_alias=AliasChoices(*DEPENDENCY_ALIASES)
    )
    """The jobs to wait for, each by name or as namespace/name."""
    condition: Choice[Condition] = Condition.ALL_SUCCESS
    """Whether all or any of the jobs must succeed, or only finish."""
    timeout_us: Annotated[int, duration(SECOND_US, limits.DEPENDENCY_TIMEOUT.maximum)] = Field(
        "24h", alias="timeout", validate_default=True
    )
    """A run is skipped after waiting this long for its dependencies."""
    wait_for_repair: Flag = False
    """Whether a run waits for a repair, instead of being skipped, if the condition fails."""
    every_fire_time: Flag = False
    """Whether all upstream fire times since the job's previous one count, not only the latest."""
    wait_for_previous: Flag = False
    """Whether a run waits until the job's own previous fire time has succeeded."""

    @model_validator(mode="before")
    @classmethod
    def _expand_list(cls, written: Any) -> Any:
        if isinstance(written, Mapping):
            return written
        return {"depends_on": [*_read_upstream(written)]}


DependenciesField = Annotated[Dependencies | None, EMPTY_IS_DEFAULT]


def _list_of(read: Any, hint: str) -> BeforeValidator:
    """Return the annotation for a list of texts, each of which `read` normalizes or refuses."""

    def read_entry(entry: Any) -> Any:
        if not isinstance(entry, str):
            raise invalid_value(f"{shown(entry)} is not text", "put it in quotes")
        try:
            return read(entry.strip())
        except ValueError as error:
            raise invalid_value(str(error), hint) from None

    most = limits.LIST_ITEMS.maximum
    return BeforeValidator(lambda value: read_list(value, read_entry, most, hint))


def _region(text: str) -> str:
    if not _REGION.fullmatch(text):
        raise ValueError(f"{shown(text)} is not a valid region name")
    return text


class RegionConfig(DocumentModel):
    """The regions in which a job may run. Unset fields come from the job's placement."""

    data_residency: Annotated[
        tuple[str, ...], _list_of(country_code, "use country codes such as [DE, FR]")
    ] = ()
    """Run only in these countries, such as DE. The countries of the job's placement also apply."""
    routing: Choice[Routing | None] = None
    """Strategy for choosing the region in which the job runs."""
    regions: Annotated[
        tuple[str, ...], _list_of(_region, "use region names such as [frankfurt, us-*]")
    ] = ()
    """Use only these regions of the job's placement, in this order."""
    latitude: Annotated[float, number(-90, 90)] | None = None
    """Latitude of the job's data or callers, for nearest routing."""
    longitude: Annotated[float, number(-180, 180)] | None = None
    """Longitude of the job's data or callers, for nearest routing."""


def _read_choices(value: Any) -> Any:
    if not isinstance(value, list):
        raise invalid_value(f"{shown(value)} is not a list", "such as [staging, prod]")
    return tuple(value)


class DeclaredInput(DocumentModel):
    """A value that a job's runs accept."""

    REQUIRED = ("name",)
    NULLABLE = ("default",)

    name: Annotated[str, matching(_INPUT_NAME, "a name", "letters, digits and _")] = ""
    """The name by which expressions read the value, as in `${{ inputs.NAME }}`."""
    type: Choice[InputType] = InputType.ANY
    """The type of the value."""
    default: Any = None
    """The value if a run is given none; it can be an expression. Without it, one is required."""
    choices: Annotated[tuple[Any, ...], BeforeValidator(_read_choices), EMPTY_IS_DEFAULT] = ()
    """The only values that are allowed."""
    description: Text = ""
    """Help text for the form that starts a run."""
    sensitive: Flag | None = None
    """Whether the value is encrypted and redacted. By default, it is if its name or use is that of
    a credential.
    """


def _read_declarations(value: Any) -> Any:
    if isinstance(value, Mapping):  # the short form, which has only defaults
        if any(map(looks_like_declaration, value.values())):
            raise invalid_value("types can only be declared in a list", _INPUTS_HINT)
        value = declarations_in({"inputs": value})
    if not isinstance(value, list) or len(value) > limits.INPUTS.maximum:
        raise invalid_value(f"is not a list of at most {limits.INPUTS.amount}", _INPUTS_HINT)
    return tuple(value)


DeclaredInputs = Annotated[
    tuple[DeclaredInput, ...],
    BeforeValidator(_read_declarations),
    EMPTY_IS_DEFAULT,
    WrittenLike(list[DeclaredInput] | dict[str, Any]),
]


def _read_bound(value: Any) -> Any:
    is_number = isinstance(value, int | float) and not isinstance(value, bool)
    if not (is_number and abs(value) <= sys.float_info.max):
        hint = "write it without quotes, separators or a unit, such as 0.8 or 50000"
        raise invalid_value("is not a number", hint)
    return value


_Bound = Annotated[float, BeforeValidator(_read_bound)]


class MetricEntry(DocumentModel):
    """How to take a metric from each response, and which of its values are good."""

    expression: IfGiven[str] = None
    """A CEL expression over `response`."""
    pattern: IfGiven[str] = None
    """A regular expression with one group that matches the number."""
    at_least: IfGiven[_Bound] = None
    """A lower value is an anomaly."""
    at_most: IfGiven[_Bound] = None
    """A higher value is an anomaly."""
    better: IfGiven[Choice[Better]] = None
    """The direction in which a change is no anomaly. By default, well-known names have one."""

    @model_validator(mode="before")
    @classmethod
    def _expand_expression(cls, written: Any) -> Any:
        if isinstance(written, str):
            return {"expression": written}
        if not isinstance(written, Mapping):
            raise invalid_value("is neither an expression nor a pattern", METRICS_HINT)
        return written


def _read_metrics(value: Any) -> Any:
    if not isinstance(value, Mapping):
        raise invalid_value("does not map names to expressions or patterns", METRICS_HINT)
    if len(value) > limits.REPORTED_VALUES.maximum:
        raise invalid_value(limits.REPORTED_VALUES.reason, "remove some of them")
    return {str(name): entry for name, entry in value.items()}


Metrics = Annotated[
    dict[str, MetricEntry],
    BeforeValidator(_read_metrics),
    WrittenLike(dict[str, str | MetricEntry]),
]
