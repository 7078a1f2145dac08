"""Previews and proposes the replacement of a secret or a name in the output of chosen runs."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from starlette.concurrency import run_in_threadpool

from app.api.deps import instant
from app.api.job_lookup import find_job_id
from app.api.problems import Refusal, invalid
from app.features.audit.chosen_runs import ChosenRun, Match, Selection, search
from app.features.audit.folder_redaction import FolderRedaction
from app.features.audit.schemas import (
    ChangedJob,
    ChosenRuns,
    OutputChanges,
    RedactText,
    TextRedacted,
)
from app.features.logs.redaction import LABEL, RedactionApplier, replacer_of
from app.node.services import Services
from engine.core import limits
from engine.core.clock import FOREVER_US
from engine.core.ids import ExecutionId, new_request_id
from engine.guard.caller import access_of
from engine.guard.need import Need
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


class Redactor:
    """The steps of one administrator's request to change the output of runs."""

    def __init__(self, services: Services, actor: str):
        self._services = services
        self._node = services.context
        self._proposer = services.gate.proposer
        self._actor = actor
        self._holds = self._current_holds()
        self._proposed: set[str] = set()

    def _current_holds(self) -> list[object]:
        return [hold.body for hold in self._node.view.resources(HOLD)]

    @property
    def may_read_output(self) -> bool:
        return access_of(self._actor).permits(Need("execution:read"), self._actor)

    async def selection(self, chosen: ChosenRuns) -> Selection:
        """Validate a choice of runs, and that the caller may search them."""
        if not self.may_read_output:
            raise Refusal("FORBIDDEN", "choosing runs needs execution:read in the whole cluster")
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

    async def propose(
        self,
        text: str,
        pseudonym: str,
        runs: Sequence[ChosenRun],
        incidents: dict[ExecutionId, list[str]],
    ) -> None:
        """Have all nodes replace the text of a `Redaction` in some runs, in batches."""
        node, size = self._node, int(limits.REDACTED_RUNS.maximum)
        for start in range(0, len(runs), size):
            batch = runs[start : start + size]
            await node.keyring.ready()
            redaction = Redaction(
                runs={run.id: run.attempts for run in batch},
                since_us=min(run.since_us for run in batch),
                sealed=node.keyring.seal(text, LABEL),
                pseudonym=pseudonym,
            )
            quotations = await run_in_threadpool(
                node.view.find_quotations,
                replacer_of(text, pseudonym),
                {run.id: (run.job_id, run.fire_us) for run in batch},
                {incident for run in batch for incident in incidents.get(run.id, ())},
            )
            await self._proposer.barrier()
            if self._current_holds() != self._holds:
                raise Refusal("CONFLICT", "a legal hold changed during the search; try again")
            # An idempotency key would put a hash of the text into the log. A repeat does no harm.
            command = RedactRuns(redaction=redaction, quotations=quotations)
            await self._proposer.propose(command, self._actor, new_request_id())
            self._proposed.add(redaction.sealed)

    async def apply(self) -> None:
        """Apply what was proposed to this node, without waiting for its background task."""
        for redaction in self._node.view.redactions():
            if redaction.sealed in self._proposed:
                await self._node.get(RedactionApplier).apply(redaction)


async def redact_secret(services: Services, actor: str, request: RedactText) -> TextRedacted:
    """Replace a text in the chosen runs that have ended and are not held, or preview that."""
    await services.gate.proposer.barrier()
    redactor = Redactor(services, actor)
    selection, replacer = await redactor.selection(request), replacer_of(request.text, "")
    found = await run_in_threadpool(search, services.context, selection, replacer, is_limited=True)
    if not request.dry_run:
        runs = [match.run for match in found.matches if not match.run.is_held]
        await redactor.propose(request.text, "", runs, found.incidents)
        await redactor.apply()
    folders = FolderRedaction(services.context, replacer, actor, is_preview=request.dry_run)
    return {
        "output": summarize(found.matches, found.unfinished),
        "folder_files": await folders.redact(found.jobs),
        "remains": list(NOT_REDACTED),
    }


def summarize(matches: Sequence[Match], unfinished: Sequence[ChosenRun]) -> OutputChanges:
    """Count the runs that change by job, and those that are held or unfinished."""
    jobs: dict[str, ChangedJob] = {}
    changed = [match for match in matches if not match.run.is_held]
    for run, example, logs, *_ in changed:
        if example:
            if run.job not in jobs:
                line = plain_line(example).encode(errors="replace").decode()
                jobs[run.job] = {"job": run.job, "runs": 0, "logs": 0, "example": line}
            jobs[run.job]["runs"] += 1
            jobs[run.job]["logs"] += logs
    unfinished_held = sum(run.is_held for run in unfinished)
    return {
        "runs": sum(job["runs"] for job in jobs.values()),
        "jobs": [jobs[name] for name in sorted(jobs)],
        "unread_logs": sum(match.unread_logs for match in changed),
        "unsearchable_files": [file for match in changed for file in match.unsearchable],
        "held_runs": len(matches) - len(changed) + unfinished_held,
        "unfinished_runs": len(unfinished) - unfinished_held,
    }
