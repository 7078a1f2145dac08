"""API models for changing a job's request when a run is replayed."""

from __future__ import annotations

from typing import Any, NotRequired

from app.api.envelope import ApiModel, ResponseModel


class ChangeDocument(ResponseModel):
    """Changes to a job's request for one replay. Fields that are not set stay unchanged.

    `headers` replaces the whole set of headers.
    """

    url: NotRequired[str | None]
    method: NotRequired[str | None]
    headers: NotRequired[dict[str, str] | None]
    """All headers to send. The value `***` keeps a stored secret."""
    body: NotRequired[str | None]
    timeout: NotRequired[str | None]
    """Timeout of the replay, such as 30s."""
    options: NotRequired[dict[str, Any] | None]
    """Options of a protocol other than HTTP, such as the subject of a message."""


class ReplayRequest(ApiModel):
    """The optional body of a replay request. Without it, the job runs unchanged."""

    change: ChangeDocument | None = None
    run_anyway: bool = True
    """If false, work that is done or being done is refused with 409."""


class FieldChanged(ResponseModel):
    """A request field that differs between a run and its replay. Secrets are redacted."""

    field: str
    """Name of the field: url, method, headers, body, timeout, or a protocol option."""
    before: Any
    after: Any


class ReplayLink(ResponseModel):
    """A reference to a replay of a run."""

    id: str
    status: str
    scheduled_time: str
