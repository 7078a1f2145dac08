"""API models for changing a job's request when a run is replayed."""

from __future__ import annotations

from typing import Any

from pydantic import Field

from app.api.envelope import Shape


class ChangeDocument(Shape):
    """Changes to a job's request for one replay. Fields that are not set stay unchanged.

    `headers` replaces the whole set of headers.
    """

    url: str | None = None
    method: str | None = None
    headers: dict[str, str] | None = Field(
        None, description="All headers to send. The value `***` keeps a stored secret."
    )
    body: str | None = None
    timeout: str | None = Field(None, description="Timeout of the replay, such as 30s.")
    options: dict[str, Any] | None = Field(
        None,
        description="Options of a protocol other than HTTP, such as the subject of a message.",
    )


class ReplayRequest(Shape):
    """The optional body of a replay request. Without it, the job runs unchanged."""

    change: ChangeDocument | None = None


class FieldChanged(Shape):
    """A request field that differs between a run and its replay. Secrets are redacted."""

    field: str = Field(
        description=(
            "Name of the field: url, method, headers, body, timeout, or a protocol option."
        )
    )
    before: Any
    after: Any


class ReplayLink(Shape):
    """A reference to a replay of a run."""

    id: str
    status: str
    scheduled_time: str
