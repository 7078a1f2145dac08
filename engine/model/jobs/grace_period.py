"""The grace period of a command: the time between SIGTERM and SIGKILL."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from engine.core.durations import parse_duration
from engine.model.jobs.job import JobSpec

DEFAULT_GRACE: Final = "3s"


def grace_us(options: Mapping[str, Any]) -> int:
    """Return the grace period in a command's stored options, in microseconds."""
    return parse_duration(options.get("grace_period", DEFAULT_GRACE))


def extra_grace_us(spec: JobSpec) -> int:
    """Return by how many microseconds a command's grace period exceeds the default.

    The deadlines for a command's end allow for the default, and each is extended by this much.
    """
    if spec.target is None or "grace_period" not in spec.target.options:
        return 0
    return max(0, grace_us(spec.target.options) - parse_duration(DEFAULT_GRACE))
