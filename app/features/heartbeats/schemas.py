"""API models for heartbeat monitors."""

from __future__ import annotations

from app.api.envelope import ResponseModel


class HeartbeatPinged(ResponseModel):
    """Confirmation that a heartbeat ping was recorded."""

    job_id: str
    created: bool
    """Whether this ping created the job."""
