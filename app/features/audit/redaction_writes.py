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
from app.features.audit.redaction_proposer import RedactionProposer
from app.features.audit.schemas import (
    ChangedJob,
    ChosenRuns,
    OutputChanges,
    RedactText,
    TextRedacted,
)
from app.features.logs.redaction import replacer_of
from app.node.services import Services
from engine.core import limits
from engine.core.clock import FOREVER_US
from engine.guard.caller import access_of
from engine.guard.need import Need
from engine.model.runs.log_text import plain_line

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


def may_read_output(actor: str) -> bool:
    return access_of(actor).permits(Need("execution:read"), actor)


async def selection_of(services: Services, actor: str, chosen: ChosenRuns) -> Selection:
    """Validate a choice of runs, and that the caller may search them."""
    if not may_read_output(actor):
        raise Refusal("FORBIDDEN", "choosing runs needs execution:read in the whole cluster")
    if not (chosen.runs or chosen.jobs or chosen.namespaces):
        raise invalid("runs", "no run is chosen", "give runs, jobs or namespaces")
    names = len(chosen.runs) + len(chosen.jobs) + len(chosen.namespaces)
    limits.REDACTED_RUNS.check(names, "runs")
    return Selection(
        chosen.runs,
        [await find_job_id(services, job) for job in chosen.jobs],
        chosen.namespaces,
        instant(chosen.since, "since") if chosen.since else 0,
        instant(chosen.until, "until") if chosen.until else FOREVER_US,
    )


async def redact_secret(services: Services, actor: str, request: RedactText) -> TextRedacted:
    """Replace a text in the chosen runs that have ended and are not held, or preview that."""
    await services.gate.proposer.barrier()
    proposer = RedactionProposer(services.context, actor)
    selection = await selection_of(services, actor, request)
    replacer = replacer_of(request.text)
    found = await run_in_threadpool(search, services.context, selection, replacer, is_limited=True)
    if not request.dry_run:
        runs = [match.run for match in found.matches if not match.run.is_held]
        await proposer.propose(request.text, runs, found.incidents)
        await proposer.apply()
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
