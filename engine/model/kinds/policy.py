"""Policies: rules that jobs, resources and runs must satisfy."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime
from enum import StrEnum
from math import isfinite
from typing import Annotated, Any, Final, Literal

from pydantic import AliasChoices, ConfigDict, Field, field_validator, model_validator

from engine.core import limits
from engine.core.clock import from_datetime
from engine.core.ids import Instant
from engine.model.expressions.pattern import pattern
from engine.model.kinds import KINDS, Spec, kind
from engine.model.kinds.rule import minute_of
from engine.model.validation.checked import Checked, Description, TimeZone
from engine.model.validation.hints import one_of

JOB: Final = "job"
EXECUTION: Final = "execution"
_EXEMPT_KINDS: Final = ("policy", "exception")
"""Kinds that policies cannot cover, because a policy could otherwise forbid its own removal."""


class Operator(StrEnum):
    """The comparison that a policy condition applies to a field."""

    EQUALS = "equals"
    NOT_EQUALS = "not_equals"
    CONTAINS = "contains"
    NOT_CONTAINS = "not_contains"
    STARTS_WITH = "starts_with"
    ENDS_WITH = "ends_with"
    MATCHES = "matches"
    IN = "in"
    NOT_IN = "not_in"
    GREATER_THAN = "greater_than"
    GREATER_OR_EQUAL = "greater_or_equal"
    LESS_THAN = "less_than"
    LESS_OR_EQUAL = "less_or_equal"
    EXISTS = "exists"
    NOT_EXISTS = "not_exists"
    IS_EMPTY = "is_empty"
    IS_NOT_EMPTY = "is_not_empty"


UNARY_OPERATORS: Final = frozenset(
    {Operator.EXISTS, Operator.NOT_EXISTS, Operator.IS_EMPTY, Operator.IS_NOT_EMPTY}
)
"""The operators that take no value."""
_STRING_OPERATORS: Final = frozenset({Operator.STARTS_WITH, Operator.ENDS_WITH, Operator.MATCHES})
_LIST_OPERATORS: Final = frozenset({Operator.IN, Operator.NOT_IN})
ORDERING_OPERATORS: Final = frozenset(
    {
        *(Operator.GREATER_THAN, Operator.GREATER_OR_EQUAL),
        *(Operator.LESS_THAN, Operator.LESS_OR_EQUAL),
    }
)
"""The operators that order numbers, durations and strings."""


class Action(StrEnum):
    """What happens when a policy rule is violated. AUDIT is a synonym for WARN."""

    DENY = "deny"
    WARN = "warn"
    AUDIT = "audit"
    ALLOW = "allow"


class Condition(Checked):
    """A policy condition: a comparison, nested conditions, or both. All parts must be true."""

    model_config = ConfigDict(serialize_by_alias=True)

    field: Annotated[str, Field(max_length=500)] = ""
    """The path of the field to compare, such as webhook.url or tags.team."""
    operator: Operator | None = None
    """The comparison to apply to the field."""
    value: Any = None
    """The value with which the field is compared."""
    all: Annotated[
        tuple[Condition, ...], Field(max_length=1_000, validation_alias=AliasChoices("all", "and"))
    ] = ()
    """Conditions that must all be true."""
    any: Annotated[
        tuple[Condition, ...], Field(max_length=1_000, validation_alias=AliasChoices("any", "or"))
    ] = ()
    """Conditions of which at least one must be true."""
    not_: Annotated[Condition | None, Field(alias="not")] = None
    """A condition that must be false."""

    @model_validator(mode="after")
    def _check_complete(self) -> Condition:
        if bool(self.field) != (self.operator is not None):
            raise ValueError("needs both a field and an operator")
        if self.operator is not None:
            _check_value(self.operator, self.value)
        elif self.value is not None:
            raise ValueError("has a value, but no field to compare it with")
        elif not (self.all or self.any or self.not_):
            raise ValueError("is empty; specify a field and an operator")
        return self

    def inner(self) -> tuple[Condition, ...]:
        """Return the conditions nested directly in this one."""
        return (*self.all, *self.any, *((self.not_,) if self.not_ else ()))

    def fields(self) -> Iterator[str]:
        """Yield the field paths that the condition reads, in order."""
        if self.field:
            yield self.field
        for condition in self.inner():
            yield from condition.fields()


def _check_value(operator: Operator, value: Any) -> None:
    if operator in UNARY_OPERATORS:
        if value is not None:
            raise ValueError(f"{operator} takes no value")
    elif value is None:
        raise ValueError(f"{operator} needs a value")
    elif operator in _STRING_OPERATORS and not isinstance(value, str):
        raise ValueError(f"{operator} needs a string; put the value in quotes")
    elif operator in _LIST_OPERATORS and not isinstance(value, list | tuple):
        raise ValueError(f"{operator} needs a list, such as [a, b]")
    elif operator in ORDERING_OPERATORS and (
        isinstance(value, bool) or not isinstance(value, int | float | str)
    ):
        raise ValueError(f"{operator} needs a number, or a string such as 30s")
    elif isinstance(value, float) and not isfinite(value):
        raise ValueError(f"{value} is not a finite number")
    if operator is Operator.MATCHES:
        pattern(value)


class PolicyRule(Checked):
    """A policy rule: a condition that must be true, and the message to show if it is not."""

    id: Annotated[str, Field(max_length=200)] = ""
    """The rule's ID."""
    name: Annotated[str, Field(max_length=200)] = ""
    """The rule's display name. Defaults to its ID."""
    description: Description = ""
    condition: Condition | None = None
    """The condition that must be true. A rule without one always fails."""
    message: Annotated[str, Field(max_length=500)] = ""
    """The message shown when the rule is violated."""

    @field_validator("condition")
    @classmethod
    def _check_depth(cls, condition: Condition | None) -> Condition | None:
        if condition is not None and _depth(condition) > limits.POLICY_DEPTH.maximum:
            raise ValueError(f"is nested deeper than {limits.POLICY_DEPTH.maximum} conditions")
        return condition

    @property
    def title(self) -> str:
        """The rule's name, or its ID if it has no name."""
        return self.name or self.id


def _depth(condition: Condition) -> int:
    return 1 + max(map(_depth, condition.inner()), default=0)


class PolicyTest(Checked):
    """A test case for a policy: a document, and whether the policy should deny it."""

    document: dict[str, Any]
    """The document to check."""
    denied: bool
    """Whether the policy should deny the document."""
    at: str = ""
    """The RFC 3339 time at which to run the test. If empty, a time when the policy is active is
    used."""

    @field_validator("at")
    @classmethod
    def _is_time(cls, text: str) -> str:
        return text if not text or instant_of(text) >= 0 else ""


Day = Literal["mon", "tue", "wed", "thu", "fri", "sat", "sun"]


@kind("policy", plural="policies", is_global=True, identity="id")
class PolicySpec(Spec):
    """A set of rules that jobs, runs or resources of another kind must satisfy."""

    name: Annotated[str, Field(max_length=200)] = ""
    """The policy's title."""
    description: Description = ""
    type: str = JOB
    """What the policy checks: job, when a job is saved; execution, before each run; or a resource
    kind, such as channel."""
    severity: Literal["error", "warning", "info"] = "error"
    """The severity with which violations are reported."""
    action: Action = Action.DENY
    """What happens when a rule is violated. deny: the request is rejected. warn or audit: the
    response includes a warning, so among runs only manual ones show it. allow: the violation
    appears only in previews."""
    enabled: bool = True
    """Whether the policy is enforced."""
    namespaces: Annotated[tuple[str, ...], Field(max_length=1_000)] = ()
    """The namespaces that the policy covers, such as prod or team-*. If empty, all namespaces."""
    tags: Annotated[tuple[str, ...], Field(max_length=1_000)] = ()
    """Apply the policy only to jobs with one of these tags, such as tier:1."""
    hours: str = ""
    """Apply the policy only during these hours, such as 08:00-18:00."""
    days: tuple[Day, ...] = ()
    """Apply the policy only on these days, such as mon."""
    timezone: TimeZone = "UTC"
    """The IANA time zone of `hours` and `days`."""
    stops_runs: bool = False
    """Whether existing jobs that violate the policy are prevented from running."""
    rules: Annotated[tuple[PolicyRule, ...], Field(max_length=limits.POLICY_RULES.maximum)]
    """The rules to check."""
    metadata: dict[str, str] = Field(default_factory=dict)
    """Additional information about the policy."""
    tests: Annotated[tuple[PolicyTest, ...], Field(max_length=1_000)] = ()
    """Test cases, which must pass for the policy to be saved."""

    @field_validator("type")
    @classmethod
    def _check_type(cls, text: str) -> str:
        valid_types = [JOB, EXECUTION, *(name for name in KINDS if name not in _EXEMPT_KINDS)]
        if text not in valid_types:
            raise ValueError(
                f"{text[:40]!r} is not a type that policies can cover; {one_of(text, valid_types)}"
            )
        return text

    @field_validator("rules")
    @classmethod
    def _check_rules(cls, rules: tuple[PolicyRule, ...]) -> tuple[PolicyRule, ...]:
        if not rules:
            raise ValueError("is empty; a policy needs at least one rule")
        return rules

    @field_validator("hours")
    @classmethod
    def _is_span(cls, text: str) -> str:
        if text:
            span_of(text)
        return text

    @model_validator(mode="after")
    def _fits_its_type(self) -> PolicySpec:
        if self.type not in (JOB, EXECUTION) and (self.tags or self.stops_runs):
            raise ValueError("tags and stops_runs are only valid in policies for jobs")
        return self

    @property
    def applies_to_jobs(self) -> bool:
        """Whether the policy checks job documents."""
        return self.type in (JOB, EXECUTION)

    @property
    def applies_to_runs(self) -> bool:
        """Whether the policy is evaluated before a job runs."""
        return self.type == EXECUTION or self.stops_runs


def span_of(text: str) -> tuple[int, int]:
    """Parse a policy's hours as start and end minutes of the day.

    The end may fall on the following day.

    >>> span_of("22:00-06:00"), span_of("00:00-00:00")
    ((1320, 1800), (0, 1440))
    """
    first, _, last = text.partition("-")
    begin, end = minute_of(first), minute_of(last)
    return begin, end if end > begin else end + 1440


def instant_of(text: str) -> Instant:
    """Parse an RFC 3339 time into an instant.

    Raises:
        ValueError: the text is not a time with a UTC offset.
    """
    try:
        moment = datetime.fromisoformat(text)
    except ValueError:
        raise ValueError(f"{text[:40]!r} is not a time; write 2027-01-01T09:00:00Z") from None
    if moment.utcoffset() is None:
        raise ValueError(f"{text[:40]!r} has no offset from UTC; end it with Z")
    return from_datetime(moment)
