"""The limits that users configure for targets, looked up by target name."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final, NamedTuple

from engine.core.containment import contained
from engine.core.durations import parse_duration
from engine.core.rates import Rate, parse_rate
from engine.model.kinds.target import TargetSpec
from engine.model.resource import Resource


class TargetLimits(NamedTuple):
    """A `TargetSpec` parsed into numbers. Percentages are converted to fractions of 1."""

    rate: Rate | None
    concurrency: int
    has_breaker: bool
    errors: float
    slow_us: int
    probes: int
    retries: float
    wait_us: int


def limits_of(spec: TargetSpec) -> TargetLimits:
    """Parse a target's configured settings into numeric limits."""
    return TargetLimits(
        rate=parse_rate(spec.rate),
        concurrency=spec.concurrency,
        has_breaker=spec.breaker,
        errors=spec.errors / 100,
        slow_us=parse_duration(spec.slow_after) if spec.slow_after else 0,
        probes=spec.probes,
        retries=spec.retries / 100,
        wait_us=parse_duration(spec.wait) if spec.wait else 0,
    )


DEFAULT: Final = limits_of(TargetSpec(address="*"))


def _address_pattern(address: str) -> re.Pattern[str]:
    """Compile an address pattern. Without a port, it matches all ports of the host.

    >>> bool(_address_pattern("*.Example").fullmatch("a.example:80"))
    True
    >>> bool(_address_pattern("*.Example").fullmatch("example:80"))
    False
    """
    return re.compile(re.escape(address).replace(r"\*", ".*") + r"(:\d+)?", re.IGNORECASE)


class TargetLimitTable:
    """The configured limits of all targets, matched by address with the longest first."""

    def __init__(self, described: Iterable[Resource] = ()):
        specs = []
        for target in described:
            with contained("target", target.key):
                specs.append(TargetSpec.model_validate(target.body))
        self._rules = [
            (_address_pattern(spec.address), limits_of(spec))
            for spec in sorted(specs, key=lambda spec: len(spec.address), reverse=True)
        ]

    def __bool__(self) -> bool:
        return bool(self._rules)

    def find(self, name: str) -> TargetLimits | None:
        """Return the limits configured for a target, or None if there are none.

        >>> TargetLimitTable().find("api:80")
        """
        return next((limits for rule, limits in self._rules if rule.fullmatch(name)), None)
