"""API models for compliance frameworks and the status of their controls."""

from __future__ import annotations

from typing import Annotated, Literal, NotRequired

from pydantic import Field

from app.api.envelope import ResponseModel


class FrameworkSummary(ResponseModel):
    """A compliance framework, with the number of its controls in each status."""

    framework: str
    title: str
    edition: str
    passed: int
    failed: int
    unknown: int
    manual: NotRequired[Annotated[int, Field(default=0)]]
    """How many of the unknown controls need manual evidence."""


class Frameworks(ResponseModel):
    """A summary of all compliance frameworks."""

    frameworks: list[FrameworkSummary]


class ControlResult(ResponseModel):
    """The current status of one control of a compliance framework."""

    control_id: str
    control_name: str
    status: Literal["passed", "failed", "unknown"]
    needs_manual_evidence: NotRequired[Annotated[bool, Field(default=False)]]
    """Whether the status is unknown only because Chronos cannot collect the evidence itself."""
    evidence: str
    remediation: str
    """How to fix a failed control."""
    checks: list[str]
    evaluated_at: str


class FrameworkReport(FrameworkSummary):
    """A compliance framework with the status of all of its controls."""

    controls: list[ControlResult]
