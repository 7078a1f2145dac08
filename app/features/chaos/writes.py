"""Starts and stops chaos experiments on request."""

from __future__ import annotations

from app.writes.gate import Gate
from engine.state.messages.experiments import AskTrial


class ExperimentWrites:
    """Write operations on chaos experiments, other than editing their documents."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer

    async def begin(self, experiment: str, *, actor: str, request_id: str) -> None:
        """Request that the leader start the chaos experiment with the given `namespace/name`.

        Raises:
            Refused: the experiment does not exist.
        """
        await self._proposer.propose(AskTrial(experiment=experiment), actor, request_id)

    async def end(self, experiment: str, *, actor: str, request_id: str) -> None:
        """Stop a chaos experiment, or all of them if `experiment` is empty."""
        command = AskTrial(experiment=experiment, halts=True)
        await self._proposer.propose(command, actor, request_id)
