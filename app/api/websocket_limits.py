"""Limits for WebSocket connections."""

from typing import Final

FRAME_MAX: Final = 4 * 1024 * 1024
"""The largest WebSocket message that a node or the console accepts, in bytes."""
