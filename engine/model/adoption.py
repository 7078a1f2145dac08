"""The record of a machine whose crontabs Chronos runs in place of cron."""

from __future__ import annotations

from typing import Final, NamedTuple

from msgspec import field

from engine.core.ids import Instant, JobId
from engine.core.value import Record
from engine.model.jobs.job import Job

CRONTAB_PREFIX: Final = "crontab:"
"""The prefix of the actor name under which the changes of a machine's crontabs are written."""


class CrontabProblem(NamedTuple):
    """Why a line of a crontab does not run. The line 0 stands for the whole file."""

    file: str
    line: int
    reason: str


class CrontabStatus(Record, frozen=True, kw_only=True):
    """What the latest report about an adopted machine has shown.

    Attributes:
        jobs: the file of each job whose line exists.
        removed: since when each of the other jobs has had no line.
        disabled: the jobs that were disabled for that reason, or because the machine was given
            back to cron, and not by a user.
        changed_files: the crontabs that differ from their copy, if they are not followed.
    """

    jobs: dict[JobId, str] = field(default_factory=dict)
    removed: dict[JobId, Instant] = field(default_factory=dict)
    disabled: tuple[JobId, ...] = ()
    problems: tuple[CrontabProblem, ...] = ()
    changed_files: tuple[str, ...] = ()
    is_cron_running: bool = False

    def is_disabled_by_user(self, job: Job) -> bool:
        """Return whether a job is one of the machine's, and a user has disabled it."""
        is_known = job.id in self.jobs or job.id in self.removed
        return is_known and not job.enabled and job.id not in self.disabled


class Adoption(Record, frozen=True, kw_only=True):
    """An adopted machine.

    Attributes:
        host: the label `host` of its worker and of its jobs.
        worker_key: the caller that had registered the worker. No other may report the crontabs.
        follows: whether the jobs follow the crontabs. Otherwise, they were copied once.
        root: the machine's root directory, as its worker sees it.
        timezone: replaces the time zone that the worker finds.
        digests: the hash of each crontab's lines when they were copied.
        noted: the `conditional` jobs whose first early exit has been reported.
    """

    host: str
    namespace: str
    worker: str
    worker_key: str
    adopted_us: Instant
    follows: bool = False
    root: str = "/"
    timezone: str = ""
    encoding: str = ""
    digests: dict[str, str] = field(default_factory=dict)
    status: CrontabStatus = field(default_factory=CrontabStatus)
    noted: tuple[JobId, ...] = ()

    @property
    def actor(self) -> str:
        """The name under which the changes of its crontabs are written."""
        return CRONTAB_PREFIX + self.host
