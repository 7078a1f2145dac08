"""The response model of one changed value, which the plans of `apply` and Git sync share."""

from __future__ import annotations

from typing import Any

from app.api.envelope import ResponseModel


class ChangedValue(ResponseModel):
    """A field of a job that applying its document changes, also to a default."""

    field: str
    before: Any
    after: Any
