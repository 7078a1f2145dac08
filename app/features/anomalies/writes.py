"""Changes the triage state of anomalies."""

from __future__ import annotations

from app.writes.gate import Gate
from engine.model.finding import FindingState
from engine.state.messages.findings import ChangeFinding


class FindingWrites:
    """Write operations on anomalies."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer

    async def judge(
        self, finding_id: str, state: FindingState, note: str, *, actor: str, request_id: str
    ) -> None:
        """Set an anomaly's state, such as acknowledged, muted or resolved.

        Raises:
            Refused: the anomaly does not exist.
        """
        command = ChangeFinding(id=finding_id, state=state, note=note)
        await self._proposer.propose(command, actor, request_id)
