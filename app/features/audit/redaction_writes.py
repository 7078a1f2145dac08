"""Previews and proposes the replacement of a secret or a name in the output of chosen runs."""

from __future__ import annotations

from typing import Final

from starlette.concurrency import run_in_threadpool

from app.api.deps import instant
from app.api.job_lookup import find_job_id
from app.api.problems import Refusal, invalid
from app.features.audit.chosen_runs import SearchResult, Selection, search
from app.features.audit.schemas import ChangedJob, ChosenRuns, OutputChanges
from app.features.logs.redaction import LABEL, RedactionApplier, replacer_of
from app.node.services import Services
from engine.core import limits
from engine.core.clock import FOREVER_US
from engine.core.ids import new_request_id
from engine.model.runs.log_text import plain_line
from engine.model.runs.redaction import Redaction
from engine.state.messages.audit import RedactRuns
from engine.state.rules.audit import HOLD

NOT_REDACTED: Final = (
    "alerts and events that were already sent, downloads, and other regions",
    "earlier backups, retention archives and written reports",
    "the Raft log on each node until it is compacted, and unused disk space",
    "a node that is down, until it returns; replace it if that takes more than 30 days",
    "cold storage, for about two hours, or while it is disabled",
    "recent events in memory, until newer ones replace them",
    "definitions of jobs, inputs of runs, the values of metrics, and anomalies",
    "runs that were not chosen",
)
"""The locations from which a redaction does not remove a text."""


class RedactionRequest:
    """One administrator's request to replace a text. Call `preview`, and then `carry_out`."""

    def __init__(self, services: Services, actor: str, text: str):
        self._services = services
        self._node = services.context
        self._actor = actor
        self._text = text
        self._holds: list[object] = []
        self._found = SearchResult()

    async def preview(self, chosen: ChosenRuns, pseudonym: str = "") -> OutputChanges:
        """Find the runs to change. With a pseudonym, the text is a name and not a secret."""
        proposer = self._services.gate.proposer
        command = RedactRuns(redaction=Redaction(runs={}, since_us=0, sealed=""))
        proposer.check(command, self._actor)  # the preview quotes logs
        if not proposer.is_supported(command):
            raise Refusal("CONFLICT", f"{command.FEATURE} needs all nodes to be upgraded first")
        selection = await self._selection(chosen)
        await proposer.barrier()
        self._holds = self._current_holds()
        replacer = replacer_of(self._text, pseudonym)
        self._found = await run_in_threadpool(search, self._node, selection, replacer)
        return _summary(self._found)

    def _current_holds(self) -> list[object]:
        return [hold.body for hold in self._node.view.resources(HOLD)]

    async def _selection(self, chosen: ChosenRuns) -> Selection:
        if not (chosen.runs or chosen.jobs or chosen.namespaces):
            raise invalid("runs", "no run is chosen", "give runs, jobs or namespaces")
        names = len(chosen.runs) + len(chosen.jobs) + len(chosen.namespaces)
        limits.REDACTED_RUNS.check(names, "runs")
        return Selection(
            chosen.runs,
            [await find_job_id(self._services, job) for job in chosen.jobs],
            chosen.namespaces,
            instant(chosen.since, "since") if chosen.since else 0,
            instant(chosen.until, "until") if chosen.until else FOREVER_US,
        )

    async def carry_out(self, pseudonym: str = "") -> None:
        """Have all nodes change the runs that the preview found, and wait until this one has."""
        node, runs = self._node, [match.run for match in self._found.matches]
        if not runs:
            return
        await node.keyring.ready()
        redaction = Redaction(
            runs={run.id: run.attempts for run in runs},
            since_us=min(run.since_us for run in runs),
            sealed=node.keyring.seal(self._text, LABEL),
            pseudonym=pseudonym,
        )
        quotations = await run_in_threadpool(
            node.view.find_quotations,
            replacer_of(self._text, pseudonym).replace,
            {run.id: (run.job_id, run.fire_us) for run in runs},
            self._found.incidents,
        )
        proposer = self._services.gate.proposer
        await proposer.barrier()
        if self._current_holds() != self._holds:
            raise Refusal("CONFLICT", "a legal hold changed during the search; try again")
        # An idempotency key would put a hash of the text into the log. A repeat does no harm.
        command = RedactRuns(redaction=redaction, quotations=quotations)
        await proposer.propose(command, self._actor, new_request_id())
        for recorded in node.view.redactions():
            if recorded.sealed == redaction.sealed:
                await node.get(RedactionApplier).apply(recorded)


def _summary(found: SearchResult) -> OutputChanges:
    jobs: dict[str, ChangedJob] = {}
    for run, example, logs, _ in found.matches:
        if example:
            line = plain_line(example).encode(errors="replace").decode()
            job = jobs.setdefault(run.job, {"job": run.job, "runs": 0, "logs": 0, "example": line})
            job["runs"] += 1
            job["logs"] += logs
    return {
        "runs": sum(job["runs"] for job in jobs.values()),
        "jobs": [jobs[name] for name in sorted(jobs)],
        "unread_logs": sum(match.unread_logs for match in found.matches),
        "held_runs": found.held_runs,
        "unfinished_runs": found.unfinished_runs,
    }
