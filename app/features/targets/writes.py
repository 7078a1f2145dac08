"""Opens and closes the circuit breakers of targets manually."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from app.writes.gate import Gate
from engine.core import limits
from engine.core.clock import HOUR_US, SECOND_US
from engine.core.errors import InvalidDocument, Problem
from engine.dispatch.target_names import normalize_target_name
from engine.model.circuit import Circuit
from engine.model.validation.reader import Reader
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
    problems: list[Problem] = []
    reader = Reader(document, "", problems)
    target = normalize_target_name(reader.text("target"))
    if not target:
        reader.add_problem("target", "is missing", "use a name from the Endpoints page")
    reason = reader.text("reason", most=limits.NOTE.maximum)
    until = reader.moment("until")
    length_us = reader.duration("for", 0, low=SECOND_US, high=limits.TARGET_OVERRIDE.maximum)
    if length_us and until is not None:
        reader.add_problem("for", "cannot be combined with until", "specify only one of them")
    if until is None:
        until = -(-(now_us + (length_us or HOUR_US)) // SECOND_US) * SECOND_US
    elif not now_us < until <= now_us + limits.TARGET_OVERRIDE.maximum:
        reader.add_problem(
            "until", "is not within the next 30 days", "specify a time in the future"
        )
    reader.close()
    InvalidDocument.raise_if_any(problems)
    return SwitchTarget(target=target, is_open=is_open, reason=reason, until_us=until)
