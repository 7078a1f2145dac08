"""API models for policy previews and the policies bundled with Chronos."""

from __future__ import annotations

from typing import Any, Literal

from app.api.envelope import Detail, ResponseModel, Violation


class BrokenThing(ResponseModel):
    """An existing job or resource that violates a policy."""

    name: str
    excepted_until: str | None
    violations: list[Violation]


class RuleCount(ResponseModel):
    """The number of jobs or resources that violate one policy rule."""

    rule: str
    denied: int


class RuleAdvice(ResponseModel):
    """A warning that a policy rule never passes, always passes, or contradicts another."""

    rule: str
    says: Literal["never", "always", "contradicts"]
    other: str
    """The other rule that this rule contradicts."""


class UnknownField(ResponseModel):
    """A field that a policy refers to, but that no object of the policy's type has."""

    field: str
    hint: str


class PolicyPreview(ResponseModel):
    """The effect that a policy would have on existing jobs or resources."""

    policy: str
    type: str
    summary: str
    """A summary, such as "denies 14 of 3,102 jobs"."""
    total: int
    denied: int
    excepted: int
    rules: list[RuleCount]
    first: list[BrokenThing]
    """The first jobs or resources that violate a rule, including those with a policy exception."""
    advice: list[RuleAdvice]
    unknown_fields: list[UnknownField]
    tests: list[Detail]
    """The policy's own tests that fail. A policy with failing tests cannot be saved."""


class PolicyShelf(ResponseModel):
    """The policies bundled with Chronos, as documents that are ready to save."""

    policies: list[dict[str, Any]]
    total: int
