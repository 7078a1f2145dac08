"""Loads compliance frameworks and evaluates their controls."""

from __future__ import annotations

from collections.abc import Iterator
from functools import lru_cache
from pathlib import Path
from typing import Any, Final

from pydantic import Field, TypeAdapter

from app.features.compliance.checks import CHECKS, Check
from app.features.compliance.findings import CheckOutcome, Verdict
from app.features.compliance.schemas import ControlResult, FrameworkReport, FrameworkSummary
from app.formats.definitions import read_yaml
from app.node.services import Services
from engine.core.clock import rfc3339
from engine.model.validation.checked import Checked

FOLDER: Final = Path(__file__).parents[3] / "data" / "compliance"


class Control(Checked):
    """One control of a compliance framework.

    Each of its checks is either a name, or a mapping from the name to its parameters.
    """

    id: str
    name: str
    checks: tuple[str | dict[str, dict[str, Any]], ...] = Field(min_length=1)

    def calls(self) -> Iterator[tuple[Check, dict[str, Any]]]:
        """Yield each of the control's checks with its parameters."""
        for entry in self.checks:
            ((name, parameters),) = (entry if isinstance(entry, dict) else {entry: {}}).items()
            yield CHECKS[name], parameters


class Framework(Checked):
    """An edition of a compliance framework, with the controls that apply to a scheduler."""

    title: str
    edition: str
    controls: tuple[Control, ...]


@lru_cache(maxsize=1)
def frameworks() -> dict[str, Framework]:
    """Return all compliance frameworks by name."""
    read = TypeAdapter(Framework).validate_python
    return {
        path.stem: read(read_yaml(path.read_text(encoding="utf-8"), path.name)[0])
        for path in sorted(FOLDER.glob("*.yaml"))
    }


class Evaluation:
    """Evaluates compliance frameworks for one request, running each shared check once.

    Args:
        services: the node's unrestricted services. A caller's restricted view would hide
            violations.
    """

    def __init__(self, services: Services):
        self._services = services
        self._evaluated_at = rfc3339(services.clock.now_us())
        self._verdicts: dict[str, Verdict] = {}

    def result(self, name: str) -> FrameworkReport:
        """Evaluate a framework, and return the status of each control and the totals.

        Every output format is rendered from this result.
        """
        controls = [self._control(control) for control in frameworks()[name].controls]
        return {**self.summary(name), "controls": controls}

    def summary(self, name: str) -> FrameworkSummary:
        """Evaluate a framework, and return only the number of controls in each status."""
        framework = frameworks()[name]
        controls = [self._control(control) for control in framework.controls]
        statuses = [control["status"] for control in controls]
        return {
            "framework": name,
            "title": framework.title,
            "edition": framework.edition,
            "passed": statuses.count("passed"),
            "failed": statuses.count("failed"),
            "unknown": statuses.count("unknown"),
            "manual": sum(control["needs_manual_evidence"] for control in controls),
        }

    def _control(self, control: Control) -> ControlResult:
        results = [(check, self._run(check, parameters)) for check, parameters in control.calls()]
        worst_first = sorted((verdict for _, verdict in results), key=lambda v: -v.outcome)
        outcome = worst_first[0].outcome
        evidence = (sentence for verdict in worst_first for sentence in verdict.evidence)
        remediation = (
            check.remediation
            for check, verdict in results
            if verdict.outcome is CheckOutcome.FAILED
        )
        return {
            "control_id": control.id,
            "control_name": control.name,
            "status": outcome.status,
            "needs_manual_evidence": outcome is CheckOutcome.MANUAL,
            "evidence": " ".join(dict.fromkeys(evidence)),
            "remediation": " ".join(remediation),
            "checks": [check.name for check, _ in results],
            "evaluated_at": self._evaluated_at,
        }

    def _run(self, check: Check, parameters: dict[str, Any]) -> Verdict:
        key = f"{check.name} {sorted(parameters.items())}"
        if key not in self._verdicts:
            self._verdicts[key] = check.run(self._services, parameters)
        return self._verdicts[key]
