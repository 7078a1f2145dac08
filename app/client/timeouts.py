"""Timeouts of requests that several features send."""

from typing import Final

REPORT_TIMEOUT_S: Final = 130.0
"""Timeout for reports, which a node first queries and then renders for up to a minute."""
