"""Has all nodes replace a text in the output of some runs."""

from __future__ import annotations

from collections.abc import Sequence

from starlette.concurrency import run_in_threadpool

from app.api.problems import Refusal
from app.features.audit.chosen_runs import ChosenRun
from app.features.logs.redaction import LABEL, RedactionApplier, replacer_of
from app.node.context import NodeContext
from engine.core import limits
from engine.core.ids import ExecutionId, new_request_id
from engine.model.runs.redaction import Redaction
from engine.state.messages.audit import RedactRuns
from engine.state.rules.audit import HOLD


class RedactionProposer:
    """Proposes the redactions of one search. Create it before the search, to notice a new hold."""

    def __init__(self, node: NodeContext, actor: str):
        self._node = node
        self._actor = actor
        self._holds = self._current_holds()
        self._proposed: set[str] = set()

    def _current_holds(self) -> list[object]:
        return [hold.body for hold in self._node.view.resources(HOLD)]

    async def propose(
        self,
        text: str,
        runs: Sequence[ChosenRun],
        incidents: dict[ExecutionId, list[str]],
        *,
        pseudonym: str = "",
        is_automatic: bool = False,
        withheld: dict[str, str] | None = None,
    ) -> None:
        """Have all nodes replace the text of a `Redaction` in some runs, in batches."""
        node, size = self._node, int(limits.REDACTED_RUNS.maximum)
        replacer = replacer_of(text, pseudonym, is_automatic=is_automatic)
        for start in range(0, len(runs), size):
            batch = runs[start : start + size]
            await node.keyring.ready()
            redaction = Redaction(
                runs={run.id: run.attempts for run in batch},
                since_us=min(run.since_us for run in batch),
                sealed=node.keyring.seal(text, LABEL),
                pseudonym=pseudonym,
                is_automatic=is_automatic,
                withheld=withheld or {},
            )
            quotations = await run_in_threadpool(
                node.view.find_quotations,
                replacer,
                {run.id: (run.job_id, run.fire_us) for run in batch},
                {incident for run in batch for incident in incidents.get(run.id, ())},
            )
            await node.gate.proposer.barrier()
            if self._current_holds() != self._holds:
                raise Refusal("CONFLICT", "a legal hold changed during the search; try again")
            # An idempotency key would put a hash of the text into the log. A repeat does no harm.
            command = RedactRuns(redaction=redaction, quotations=quotations)
            await node.gate.proposer.propose(command, self._actor, new_request_id())
            self._proposed.add(redaction.sealed)

    async def apply(self) -> None:
        """Apply what was proposed to this node, without waiting for its background task."""
        for redaction in self._node.view.redactions():
            if redaction.sealed in self._proposed:
                await self._node.get(RedactionApplier).apply(redaction)
