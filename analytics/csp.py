"""Content-Security-Policy helpers for exported HTML files."""

from __future__ import annotations

import base64
import hashlib


def digest(text: str) -> str:
    """Return the Content-Security-Policy hash source that allows one inline script or style."""
    return f"'sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"
