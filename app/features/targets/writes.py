"""Opens and closes the circuit breakers of targets manually."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from app.features.targets.schemas import SwitchRequest
from app.writes.gate import Gate
from engine.core import limits
from engine.core.clock import HOUR_US, SECOND_US
from engine.dispatch.target_names import normalize_target_name
from engine.model.circuit import Circuit
from engine.model.validation.document_model import (
    Problems,
)
from engine.state.messages.targets import SwitchTarget


class TargetWrites:
    """Write operations on the circuit breakers of targets."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer
        self._view = gate.view
        self._clock = gate.clock

    async def switch(
        self, document: Mapping[str, Any], *, is_open: bool, actor: str, request_id: str
    ) -> Circuit:
        """Force a target's circuit breaker open (no runs are sent) or closed (all are) for a time.

        Args:
            document: has `target`, and optionally `reason` and either `for` or `until`.
            is_open: whether to open the breaker, so that runs wait.
            actor: the caller.
            request_id: the idempotency ID of the request.

        Raises:
            InvalidDocument: the document is invalid.
            Refused: too many targets have a manual override.
        """

        def switch() -> SwitchTarget:
            return read_switch(document, is_open=is_open, now_us=self._clock.now_us())

        await self._proposer.decide(switch, actor, request_id)
        requested = switch()
        circuits = [
            circuit for circuit in self._view.circuits() if circuit.target == requested.target
        ]
        return circuits[0] if circuits else requested.circuit(0, actor)  # a repeated request


def read_switch(document: Mapping[str, Any], *, is_open: bool, now_us: int) -> SwitchTarget:
    """Validate a manual circuit breaker override. Without an end time, it lasts an hour.

    Raises:
        InvalidDocument: has one problem per error.
    """
    problems = Problems()
    request = problems.read(SwitchRequest, document)
    target, until_us = normalize_target_name(request.target), request.until_us
    if not target:
        problems.add("target", "is missing", "use a name from the Endpoints page")
    if request.for_us and until_us is not None:
        problems.add("for", "cannot be combined with until", "specify only one of them")
    if until_us is None:
        until_us = -(-(now_us + (request.for_us or HOUR_US)) // SECOND_US) * SECOND_US
    elif not now_us < until_us <= now_us + limits.TARGET_OVERRIDE.maximum:
        problems.add("until", "is not within the next 30 days", "specify a time in the future")
    problems.raise_if_any()
    return SwitchTarget(target=target, is_open=is_open, reason=request.reason, until_us=until_us)
