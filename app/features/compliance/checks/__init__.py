"""The checks that controls in `data/compliance/*.yaml` refer to by name.

A check is a function in a module of this package. It receives the node's unrestricted services and
records what it observes in `Findings`. It calls the code that enforces a setting instead of
interpreting the setting itself.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final, NamedTuple

from app.features.compliance.findings import Findings, Verdict
from app.node.services import Services
from engine.core.registry import import_all


class Check(NamedTuple):
    """A compliance check, and the remediation to show when it fails."""

    name: str
    remediation: str
    function: Callable[..., None]

    def run(self, services: Services, parameters: Mapping[str, Any]) -> Verdict:
        """Evaluate the compliance check. An error gives `unknown` instead of being raised."""
        findings = Findings()
        with findings.checking(f"check {self.name}"):
            self.function(services, findings, **parameters)
        return findings.verdict()


CHECKS: Final[dict[str, Check]] = {}


def check[F: Callable[..., None]](remediation: str = "") -> Callable[[F], F]:
    """Register a compliance check under the name of its function."""

    def register(function: F) -> F:
        CHECKS[function.__name__] = Check(function.__name__, remediation, function)
        return function

    return register


import_all(__name__, __path__)
