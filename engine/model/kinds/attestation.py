"""Attestations: records of manual compliance work, such as a test restore of a backup."""

from __future__ import annotations

from datetime import date
from enum import StrEnum
from typing import Annotated

from pydantic import Field

from engine.model.kinds import Spec, kind


class Deed(StrEnum):
    """The compliance activities that can be attested."""

    ACCESS_REVIEW = "access_review"
    RESTORE = "restore"
    INCIDENT_DRILL = "incident_drill"
    RISK_ASSESSMENT = "risk_assessment"


@kind("attestation", plural="attestations", is_global=True, guard="admin:audit")
class AttestationSpec(Spec):
    """A statement that a compliance activity was performed, with its date and evidence."""

    deed: Deed
    """The compliance activity that was performed."""
    done_on: date
    """The date on which the activity was performed, such as 2026-12-01."""
    evidence: Annotated[str, Field(min_length=1, max_length=2_000)]
    """The result of the activity, or where its evidence is stored."""
