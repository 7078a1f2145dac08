"""Removes a node for the command line and the console, after waiting for its runs and files."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Final

from app.client.errors import ApiError

if TYPE_CHECKING:
    from app.sdk.chronos_client import Client, types

DRAIN_REQUESTS: Final = 60  # each waits for five seconds


def drain_and_remove(
    client: Client, node: str, on_wait: Callable[[str], object], warn: Callable[[str], object]
) -> types.RemainingMembers:
    """Remove a node once it has handed over its files and finished its runs.

    After five minutes, unfinished runs are given up. Files never are.
    """
    for requests_left in reversed(range(DRAIN_REQUESTS)):
        try:
            return client.cluster.remove_member(node, drain=True)
        except ApiError as error:
            fields = [detail.get("field") for detail in error.details]
            is_copying = fields == ["files"] and requests_left > 0
            if fields != ["drain"] and not is_copying:
                raise
            on_wait(f"{error.message}; waiting")
    warn(f"removing {node} anyway; its unfinished attempts are lost")
    return client.cluster.remove_member(node)
