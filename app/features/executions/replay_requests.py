"""Builds the request that replays a run, for the CLI and the console."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, cast

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def replay_request(change: Mapping[str, Any] | None) -> types.ReplayRequest | None:
    """Return the body that replays a run with the user's change, which the node validates."""
    return None if change is None else {"change": cast("types.ChangeDocument", change)}
