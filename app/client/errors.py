"""Exceptions that the REST API client raises."""

from __future__ import annotations

from app.sdk.chronos_client.errors import ApiError, IncompleteResult, Unreachable

__all__ = ["ApiError", "IncompleteResult", "Unreachable", "manual_topic"]


def manual_topic(error: ApiError | Unreachable) -> str:
    """Return the section of the manual that helps with a failed request, or "" if there is none."""
    from app.manual_links import UNREACHABLE, error_topic

    if isinstance(error, Unreachable):
        return UNREACHABLE
    return error_topic(error.code, error.message, error.details)
