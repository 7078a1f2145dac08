"""Brings the jobs of an adopted machine, and its status, in line with its crontabs.

Any node does this for the worker that reports to it. Each step can be repeated, so a sync that is
interrupted is completed by the worker's next report.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Final, Literal, NamedTuple

from msgspec import structs

from app.features.imports.adoption.conversion import (
    MachineLines,
    convert_crontabs,
    digests_of,
    unexpected_error,
)
from app.features.imports.adoption.holds import (
    Holds,
    OffLine,
    OffState,
    hold_of,
    off_line,
    off_state,
)
from app.features.imports.adoption.machine import MachineCrontabs
from app.features.imports.adoption.pairing import pair_copied_lines, pair_followed_lines
from app.features.imports.adoption.watching import watching_worker
from app.features.imports.importers.crontab.origins import recorded_line
from app.features.imports.importers.importer import SOURCE, SourceJob, SourceLine
from app.features.imports.importers.job_names import JobNames
from app.features.imports.importers.secrets import secret_names_in
from app.writes.followed_jobs import LINE_FIELDS, LINE_OPTIONS, LINE_TAGS, line_fields
from app.writes.gate import Gate
from app.writes.job_checks import repository_of
from app.writes.refused import Refused
from engine.core.clock import DAY_US
from engine.core.errors import InvalidDocument, NotReady, OutcomeUnknown, Problem
from engine.core.ids import Instant, JobId, new_request_id
from engine.guard.access import Access, Grant
from engine.guard.caller import Caller
from engine.guard.namespace_set import NamespaceSet
from engine.model.adoption import Adoption, CrontabProblem, CrontabStatus
from engine.model.jobs.document import parse_job
from engine.model.jobs.hidden_commands import with_passwords
from engine.model.jobs.job import Document, Job
from engine.model.jobs.job_document import job_document
from engine.model.jobs.origin import OriginKind, VersionOrigin
from engine.model.kinds import KINDS
from engine.model.resource import SECRET
from engine.model.runs.execution import Trigger
from engine.state.messages.adoptions import NoteCrontabs
from engine.state.messages.executions import CancelExecution
from engine.state.messages.pauses import PauseJobs

RETIRED_US: Final = 30 * DAY_US
RETIRED_MAX: Final = 1_000
"""How long, and up to which number, disabled jobs wait for their lines to return."""
PROBLEMS_PER_FILE: Final = 10
CONCURRENT_WRITES: Final = 50
NAME_TRIES: Final = 5
_LOCKED: Final = "is new or changed, but /etc/cron.allow or /etc/cron.deny excludes its user"

Action = Literal["new", "changed", "unchanged"]


class _NameTaken(NotReady):
    """Another request has created a job with the name that was chosen for a line."""


class SyncedLine(NamedTuple):
    """A line, with its job's name and what the sync did to that job."""

    line: SourceLine
    job: str
    action: Action
    changes: tuple[str, ...]
    """The names of the fields in which an existing job differed from the line."""


class _PlannedLine(NamedTuple):
    """A line, with its job if it has one, and the job for which it must be held, if any."""

    item: SourceJob
    job: Job | None
    held_for: OffLine | None


@dataclass(slots=True)
class SyncResult:
    """The result of a sync.

    Attributes:
        problems: all problems, of which the status has only the first.
        switched_off: why some lines do not run, by the `namespace/name` of their jobs.
    """

    status: CrontabStatus
    lines: list[SyncedLine] = field(default_factory=list)
    problems: list[CrontabProblem] = field(default_factory=list)
    switched_off: dict[str, OffState] = field(default_factory=dict)


class CrontabSync:
    """One sync of a machine. If its crontabs are not followed, no job is written.

    Args:
        adoption: the machine, with the status that the previous sync has left.
        takes_over: whether the jobs of an earlier import of this machine may be paired too.
    """

    def __init__(
        self,
        gate: Gate,
        adoption: Adoption,
        machine: MachineCrontabs,
        now: Instant,
        *,
        takes_over: bool = False,
        dry_run: bool = False,
    ):
        self._gate, self._view = gate, gate.view
        self._adoption, self._machine, self._now = adoption, machine, now
        self._takes_over, self._dry_run = takes_over, dry_run
        namespace = NamespaceSet(frozenset({adoption.namespace}))
        permissions = ("job:*", "secret:*", "command:run", "execution:cancel", "pause:create")
        self._actor = Caller(adoption.actor, Access([Grant(permissions, namespace)]))
        self._turns = asyncio.Semaphore(CONCURRENT_WRITES)
        self._lines = MachineLines()
        self._files: dict[JobId, str] = {}
        self._synced: list[SyncedLine] = []
        self._switched_off: dict[str, OffState] = {}
        self._disabled = set(adoption.status.disabled)

    async def run(self) -> SyncResult:
        """Write the jobs, and return the status to record.

        Raises:
            NotReady: there is no leader, or another request took the name of a new job.
        """
        before = self._adoption.status
        self._lines = await asyncio.to_thread(convert_crontabs, self._machine, self._adoption)
        if self._adoption.follows:
            await self._write_lines_with_free_names()
        else:
            await asyncio.to_thread(self._find_copies)
        for job_id, path in before.jobs.items():
            if self._lines.is_unread(path) and self._view.job(job_id):
                self._files.setdefault(job_id, path)
        problems = sorted(self._lines.problems)
        removed = await self._retire_jobs()
        status = CrontabStatus(
            jobs=dict(sorted(self._files.items())),
            removed=removed,
            disabled=tuple(job_id for job_id in removed if job_id in self._disabled),
            problems=_first_of_each_file(problems),
            changed_files=() if self._adoption.follows else self._changed_files(),
            is_cron_running=self._machine.is_cron_running,
        )
        return SyncResult(status, sorted(self._synced), problems, self._switched_off)

    def _own_jobs(self) -> list[Job]:
        """Return the machine's jobs, including those of a sync that recorded no status."""
        status, host = self._adoption.status, self._adoption.host

        def is_own(job: Job) -> bool:
            tags = job.spec.tags
            if job.id in status.jobs or job.id in status.removed:
                return True
            is_from_machine = tags.get("origin-host") == host and tags.get(SOURCE) == "crontab"
            is_unrecorded = job.version == 1 and job.updated_by == self._actor
            return is_from_machine and (self._takes_over or is_unrecorded)

        namespace = self._adoption.namespace
        return [job for job in self._view.jobs() if job.namespace == namespace and is_own(job)]

    def _jobs_to_pair(self) -> dict[JobId, Job]:
        files = self._adoption.status.jobs
        jobs = self._own_jobs()
        return {job.id: job for job in jobs if not self._lines.is_unread(files.get(job.id, ""))}

    def _find_copies(self) -> None:
        jobs = self._jobs_to_pair()
        documents = {job.id: job_document(job) for job in jobs.values()}
        for item, job_id in pair_copied_lines(self._lines.items, self._adoption.host, documents):
            if job_id:
                self._note_line(jobs[job_id], _line_of(item))

    def _note_line(self, job: Job, line: SourceLine, *, is_held: bool = False) -> None:
        self._files[job.id] = line.file
        if state := "held" if is_held else off_state(self._view, self._adoption, job, self._now):
            self._switched_off[f"{job.namespace}/{job.name}"] = state

    def _plan_lines(self) -> list[_PlannedLine]:
        status, jobs = self._adoption.status, self._jobs_to_pair()
        off_lines = [
            off for job in self._own_jobs() if (off := off_line(self._view, status, job, self._now))
        ]
        active, retired = dict[JobId, Document](), dict[JobId, Document]()
        for key in jobs:
            (retired if key in status.removed else active)[key] = job_document(jobs[key])
        pairs = pair_followed_lines(
            self._lines.items,
            active,
            retired,
            switched_off={off.job.id for off in off_lines},
            takes_over=self._takes_over,
        )
        lines = [(item, jobs.pop(job_id) if job_id else None) for item, job_id in pairs]
        added = (item.document or {} for item, job in lines if job is None)
        holds = Holds(status, off_lines, unpaired=jobs.values(), added=added)
        planned = []
        for item, job in lines:
            is_new = job is None or self._is_half_created(job)
            if job and is_new:
                self._disabled.add(job.id)
            held_for = holds.cause(item.document or {}, None if is_new else job)
            planned.append(_PlannedLine(item, job, held_for))
        return planned

    def _is_half_created(self, job: Job) -> bool:
        """Return whether an interrupted sync has created a job to hold it, and not enabled it."""
        status = self._adoption.status
        is_known = job.id in status.jobs or job.id in status.removed
        return not (is_known or job.enabled or self._takes_over)

    async def _write_lines_with_free_names(self) -> None:
        """Choose the names again if a machine that is synced at the same time takes one."""
        problems = self._lines.problems
        for tries_left in reversed(range(NAME_TRIES)):
            self._files, self._synced, self._lines.problems = {}, [], [*problems]
            self._switched_off = {}
            try:
                await self._write_lines(await asyncio.to_thread(self._plan_lines))
                break
            except _NameTaken:
                if not tries_left:
                    raise

    async def _write_lines(self, planned: list[_PlannedLine]) -> None:
        namespace, host = self._adoption.namespace, self._adoption.host
        names = JobNames(job.name for job in self._view.jobs() if job.namespace == namespace)
        own_names = {job.name for job in self._own_jobs()}
        writes = []
        for item, job, held_for in planned:
            assert item.document is not None
            wanted = item.document["name"]
            # The host tells apart the same line of several machines.
            other_name = "" if wanted in own_names else f"{wanted}-{host}"
            name = job.name if job else names.allocate(item.document, other_name)
            own_names.add(name)
            document = item.document | {"name": name}
            writes.append(self._write_line(_line_of(item), document, job, held_for))
        for outcome in await asyncio.gather(*writes, return_exceptions=True):
            if outcome is not None:
                raise outcome

    async def _write_line(
        self, line: SourceLine, document: Document, job: Job | None, held_for: OffLine | None
    ) -> None:
        """Write a line's job, or record why it cannot run. Its former version then stops too."""
        async with self._turns:
            try:
                self._check_allowed(line, document, job)
                await self._save_secrets(document)
                # A held job is enabled last, so that it cannot fire before it has its pause.
                written = job or await self._create(document, enabled=not held_for)
                if held_for and not self._dry_run:
                    await self._hold(written, held_for)
                changes = await self._update(job, document) if job else ()
            except NotReady, OutcomeUnknown:  # the worker repeats its report
                raise
            except Exception as error:
                self._lines.problems.append(CrontabProblem(line.file, line.number, _reason(error)))
                return
        self._note_line(written, line, is_held=bool(held_for))
        action: Action = "new" if job is None else "changed" if changes else "unchanged"
        name = f"{written.namespace}/{written.name}"
        self._synced.append(SyncedLine(line, name, action, changes))

    def _check_allowed(self, line: SourceLine, document: Document, job: Job | None) -> None:
        worker = watching_worker(self._view, self._adoption)
        machine = worker.machine if worker else None
        if machine and (reason := machine.refusal(document["dispatch"]["command"])):
            raise InvalidDocument([Problem("", f"the worker {reason}")])
        if job and self._takes_over and (repository := repository_of(self._view, job)):
            reason = f"its job {job.name} is managed by the Git repository {repository.name}"
            raise InvalidDocument([Problem("", reason, "remove its document there first")])
        is_locked = any(file.is_locked and file.path == line.file for file in self._machine.files)
        # An administrator who adopts the machine has seen these lines in the preview.
        if is_locked and not self._takes_over:
            was_running = job is not None and job.id in self._adoption.status.jobs
            old_line = recorded_line(job.spec.description) if job and was_running else ""
            if old_line != recorded_line(document["description"]):
                raise InvalidDocument([Problem("", _LOCKED)])

    async def _save_secrets(self, document: Document) -> None:
        namespace, values = self._adoption.namespace, self._lines.secrets
        # A shell's `${secret:-default}` looks like a reference, but is none.
        names = values.keys() & secret_names_in(document["dispatch"]["command"].get("env", {}))
        secrets = [
            (KINDS[SECRET], {"name": name, "namespace": namespace, "value": values[name]})
            for name in sorted(names)
        ]
        if secrets:
            await self._gate.resources.apply(
                secrets, actor=self._actor, request_id=new_request_id(), dry_run=self._dry_run
            )

    async def _hold(self, job: Job, held_for: OffLine) -> None:
        """Pause a job, and enable it, so that resuming it is enough to run its line."""
        self._disabled.add(job.id)  # if this fails, no user has disabled it
        if not hold_of(self._view, self._adoption, job, self._now):
            command = PauseJobs(pause=held_for.hold(job.id, self._adoption.actor))
            await self._gate.proposer.propose(command, self._actor, new_request_id())
        await self._gate.jobs.set_enabled(
            job.id, True, actor=self._actor, request_id=new_request_id()
        )

    async def _create(self, document: Document, *, enabled: bool) -> Job:
        try:
            (job,) = await self._gate.jobs.create(
                [document | {"enabled": enabled}],
                actor=self._actor,
                request_id=new_request_id(),
                dry_run=self._dry_run,
            )
        except Refused:
            await self._gate.proposer.barrier()
            if self._view.job(f"{document['namespace']}/{document['name']}"):
                raise _NameTaken(f"the name {document['name']} was just taken; try again") from None
            raise
        return job

    async def _update(self, job: Job, document: Document) -> tuple[str, ...]:
        """Give a job the fields of its line, and return the names of those that changed.

        A job that no user has disabled is enabled.
        """
        status, job = self._adoption.status, self._view.opened(job)
        spec, _ = parse_job(document, job, defaults=self._gate.jobs.defaults)
        old, new = line_fields(job.spec), line_fields(spec)
        is_returning = job.id in self._disabled and not job.enabled
        changes = tuple(name for name in new if new[name] != old[name])
        changes += ("enabled",) if is_returning else ()
        if not changes:
            return ()
        stored = with_passwords(job_document(job), job.spec)
        is_taken_over = job.id not in status.jobs or job.id in status.disabled
        updated = _with_line(stored, document, is_taken_over=is_taken_over)
        await self._gate.jobs.update(
            job.id,
            updated | {"enabled": job.enabled or is_returning},
            actor=self._actor,
            request_id=new_request_id(),
            origin=VersionOrigin(kind=OriginKind.IMPORT),
            dry_run=self._dry_run,
            said=document,
        )
        return changes

    async def _retire_jobs(self) -> dict[JobId, Instant]:
        """Disable the followed jobs that have lost their lines, and return all without a line."""
        before, removed, to_disable = self._adoption.status, {}, []
        for job in self._own_jobs():
            is_known = job.id in before.jobs or job.id in before.removed
            if job.id in self._files or (self._takes_over and not is_known):
                continue
            removed[job.id] = before.removed.get(job.id, self._now)
            has_just_lost_line = job.id not in before.removed and job.enabled
            if has_just_lost_line and self._adoption.follows and not self._dry_run:
                to_disable.append(job.id)
        if to_disable and not self._takes_over:
            # Noted first, or after an interruption the jobs would seem to be disabled by a user.
            status = structs.replace(
                before, disabled=tuple(sorted({*before.disabled, *to_disable}))
            )
            note = NoteCrontabs(
                host=self._adoption.host, adopted_us=self._adoption.adopted_us, status=status
            )
            await self._gate.proposer.propose(note, self._actor, "")
        for job_id in to_disable:
            await self._disable(job_id)
        return dict(sorted(removed.items()))

    async def _disable(self, job_id: JobId) -> None:
        """Disable a job, and cancel the fire times that were still waiting for its worker."""
        await self._gate.jobs.set_enabled(
            job_id, False, actor=self._actor, request_id=new_request_id()
        )
        self._disabled.add(job_id)
        for run in self._view.open_executions(job_id):
            if run.trigger is Trigger.SCHEDULE and not run.started_us:
                cancellation = CancelExecution(id=run.id, reason="its line was removed")
                with suppress(Refused):  # it has ended meanwhile
                    await self._gate.proposer.propose(cancellation, self._actor, new_request_id())

    def _changed_files(self) -> tuple[str, ...]:
        old, new = self._adoption.digests, dict(digests_of(self._machine))
        changed = (path for path in old.keys() | new.keys() if old.get(path) != new.get(path))
        return tuple(sorted(path for path in changed if not self._lines.is_unread(path)))

    async def disable_new_jobs(self) -> None:
        """Undo what would keep running if the machine was given back to cron during the sync."""
        for job_id in self._files.keys() - self._adoption.status.jobs.keys():
            await self._disable(job_id)

    async def delete_unused(self, status: CrontabStatus) -> None:
        """Delete the jobs that have been retired for long, and the secrets that no job has."""
        newest_first = sorted(status.removed.items(), key=lambda item: -item[1])
        for position, (job_id, since_us) in enumerate(newest_first):
            job = self._view.job(job_id)
            is_expired = position >= RETIRED_MAX or self._now - since_us > RETIRED_US
            if is_expired and job and not (job.enabled or self._view.open_executions(job_id)):
                with suppress(Refused):  # another job or a legal hold needs it
                    await self._gate.jobs.delete(
                        job_id, actor=self._actor, request_id=new_request_id()
                    )
        used = {name for job in self._own_jobs() for name in job.spec.secrets}
        for secret in self._view.resources(SECRET):
            if secret.updated_by == self._actor and f"{secret.namespace}/{secret.name}" not in used:
                with suppress(Refused):  # another job refers to it
                    await self._gate.resources.delete(
                        secret, actor=self._actor, request_id=new_request_id()
                    )


def _line_of(item: SourceJob) -> SourceLine:
    assert item.line is not None
    return item.line


def _with_line(job: Document, line: Document, *, is_taken_over: bool) -> Document:
    """Return a job's document with the fields that its line determines. Other edits are kept."""
    old, new = job.get("dispatch", {}).get("command", {}), line["dispatch"]["command"]
    replaced = {*LINE_OPTIONS, *(["conditional"] if old.get("run") != new["run"] else [])}
    kept = {name: value for name, value in old.items() if name not in replaced}
    tags = {name: text for name, text in job["tags"].items() if name not in LINE_TAGS}
    if is_taken_over:  # an import mails through a channel, and may wait for its worker
        job = {name: job[name] for name in job.keys() - {"webhook"}}
        job |= {"as_cron": True, "mail_output": False}
        kept.pop("max_wait", None)
    else:
        new = {name: value for name, value in new.items() if name in replaced}
    return {
        **job,
        **{name: line[name] for name in LINE_FIELDS},
        "tags": tags | line["tags"],
        "dispatch": {"type": "command", "command": kept | new},
    }


def _reason(error: Exception) -> str:
    if not isinstance(error, InvalidDocument | Refused):
        return unexpected_error(error)
    if not error.problems:
        return str(error)
    problem = error.problems[0]
    return "; ".join(filter(None, (problem.reason, problem.hint)))


def _first_of_each_file(problems: Iterable[CrontabProblem]) -> tuple[CrontabProblem, ...]:
    by_file: dict[str, list[CrontabProblem]] = {}
    for problem in problems:
        by_file.setdefault(problem.file, []).append(problem._replace(reason=problem.reason[:300]))
    return tuple(problem for found in by_file.values() for problem in found[:PROBLEMS_PER_FILE])
