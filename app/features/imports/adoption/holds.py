"""Decides which new lines are held, because each may be an edit of a line that was switched off.

A hold is a pause of the line's job, made in the name of the machine's crontabs.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from itertools import pairwise
from typing import Final, Literal, NamedTuple

from app.features.imports.adoption.names import TASK_NAME
from app.features.imports.importers.crontab.job_names import job_name
from app.features.imports.importers.crontab.origins import JobLine, comment_of
from app.writes.followed_jobs import LINE_TAGS
from engine.core.ids import Instant, JobId, new_request_id, pause_id
from engine.model.adoption import Adoption, CrontabStatus
from engine.model.jobs.job import Document, Job
from engine.model.jobs.job_document import job_document
from engine.model.jobs.programs import program_of
from engine.model.pause import AUTOMATIC_PAUSE, Pause, Scope, ScopeKind
from engine.state.view import View

_WORD: Final = re.compile(r"""[^\s'";&|()<>]+|[;&|<>]""")
_SUBCOMMAND: Final = re.compile(r"[A-Za-z][\w:-]*")

type OffState = Literal["disabled", "paused", "held"]


class Command(NamedTuple):
    """The parts of a line by which another one may resemble it.

    Attributes:
        task: the name that a configuration tool has given the line, if any.
        subcommands: for each word that may be a program, the plain words that follow it.
    """

    program: str
    task: str
    subcommands: dict[str, set[str]]

    @classmethod
    def of(cls, job: Document) -> Command:
        line = JobLine.of(job)
        run, task = line.run if line else "", TASK_NAME.fullmatch(comment_of(job))
        subcommands: dict[str, set[str]] = {}
        for word, following in pairwise([*_WORD.findall(run), ""]):
            found = subcommands.setdefault(program_of(word), set())
            if _SUBCOMMAND.fullmatch(following):
                found.add(following)
        return cls(job_name(run), task[1] if task else "", subcommands)

    def resembles(self, other: Command) -> bool:
        """Return whether both have one task name, or one program and no different subcommands."""
        if self.task and self.task == other.task:
            return True
        for program in (self.program, other.program):
            own, others = self.subcommands.get(program), other.subcommands.get(program)
            if own is not None and others is not None and (own & others or not (own and others)):
                return True
        return False


class OffLine(NamedTuple):
    """A job that a user has switched off, and the period for which that applies."""

    job: Job
    from_us: Instant
    until_us: Instant | None

    def hold(self, job_id: JobId, actor: str) -> Pause:
        """Return the pause that holds another job for the same period."""
        return Pause(
            id=pause_id(new_request_id()),
            scope=Scope(ScopeKind.JOB, job_id),
            from_us=self.from_us,
            until_us=self.until_us,
            note=f"its line resembles {self.job.namespace}/{self.job.name}, which was switched off",
            by=actor,
        )


def off_line(view: View, status: CrontabStatus, job: Job, now: Instant) -> OffLine | None:
    """Return a job with the period for which a user has disabled or paused it, if any."""
    if status.is_disabled_by_user(job):
        return OffLine(job, now, None)
    pauses = [
        pause for pause in view.pauses_for(job) if _is_own(pause) and not pause.has_ended(now)
    ]
    if not pauses:
        return None
    ends = [pause.until_us for pause in pauses if pause.until_us is not None]
    from_us = max(now, min(pause.from_us for pause in pauses))
    return OffLine(job, from_us, max(ends) if len(ends) == len(pauses) else None)


def _is_own(pause: Pause) -> bool:
    """Return whether a user has made a pause, which would not cover the job of a similar line."""
    scope = pause.scope
    has_own_tag = scope.kind is ScopeKind.TAG and scope.value.partition("=")[0] not in LINE_TAGS
    return pause.by != AUTOMATIC_PAUSE and (scope.kind is ScopeKind.JOB or has_own_tag)


class Holds:
    """Finds the lines of one sync that must be held.

    Args:
        status: the status that the previous sync has left.
        off_lines: the machine's jobs that users have switched off.
        unpaired: its jobs that have no line now.
        added: the documents of the lines that have no job yet.
    """

    def __init__(
        self,
        status: CrontabStatus,
        off_lines: Sequence[OffLine],
        unpaired: Iterable[Job],
        added: Iterable[Document],
    ):
        self._status = status
        self._off = [(off, Command.of(job_document(off.job))) for off in off_lines]
        self._just_lost = {job.id: job for job in unpaired if job.id in status.jobs}
        off_ids = {off.job.id for off in off_lines}
        self._replaced = [
            Command.of(job_document(job))
            for job in self._just_lost.values()
            if off_ids and job.id not in off_ids
        ]
        self._added = [*map(Command.of, added)] if self._replaced else []

    def cause(self, document: Document, job: Job | None) -> OffLine | None:
        """Return the job for which a line is held. `job` is the line's own, if it has one."""
        if not self._off or (job and not self._is_returning(job)):
            return None
        command = Command.of(document)
        similar = [off for off, other in self._off if command.resembles(other)]
        causes = [off for off in similar if off.job.id in self._just_lost]
        # Otherwise, a line that takes the place of a running one is an edit of that one.
        if similar and not (causes or self._replaces_a_running_line(command)):
            causes = [off for off in similar if job is None or self._has_left_after(off.job, job)]
        return min(causes, key=lambda off: (off.until_us is not None, off.from_us), default=None)

    def _replaces_a_running_line(self, command: Command) -> bool:
        """Return False too if more similar lines came than went, since any may be the extra one."""
        replaced = sum(map(command.resembles, self._replaced))
        return replaced >= max(1, sum(map(command.resembles, self._added)))

    def _is_returning(self, job: Job) -> bool:
        is_off = any(off.job.id == job.id for off, _ in self._off)
        return job.id in self._status.removed and not is_off

    def _has_left_after(self, job: Job, other: Job) -> bool:
        return self._status.removed.get(job.id, 0) > self._status.removed[other.id]


def hold_of(view: View, adoption: Adoption, job: Job, now: Instant) -> Pause | None:
    """Return the pause that holds a job's line, if it has one that has not ended."""
    holds = (pause for pause in view.pauses_for(job) if pause.by == adoption.actor)
    return next((pause for pause in holds if not pause.has_ended(now)), None)


def off_state(view: View, adoption: Adoption, job: Job, now: Instant) -> OffState | None:
    """Return why a job's line does not run in Chronos, although cron would run it."""
    if adoption.status.is_disabled_by_user(job):
        return "disabled"
    if hold_of(view, adoption, job, now):
        return "held"
    return "paused" if view.pause_at(job, now) else None
