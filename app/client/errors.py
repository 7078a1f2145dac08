"""Exceptions that the REST API client raises."""

from __future__ import annotations

from app.sdk.chronos_client.errors import ApiError, Unreachable

__all__ = ["ApiError", "Unreachable"]
