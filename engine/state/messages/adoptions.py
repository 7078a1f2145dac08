"""Commands and events of the machines whose crontabs Chronos has adopted."""

from __future__ import annotations

from engine.core.ids import ExecutionId, Instant
from engine.model.adoption import Adoption, CrontabStatus
from engine.model.jobs.job import Job
from engine.state.messages import Command, Event


class AdoptMachine(Command, frozen=True, kw_only=True):
    """Have a worker watch its machine's crontabs, in place of any earlier adoption of that host."""

    ABOUT = "adoption.host"
    LEVEL = 7
    NEEDS = "admin:cluster"

    adoption: Adoption


class ReleaseMachine(Command, frozen=True, kw_only=True):
    """Stop watching a machine's crontabs. Its jobs remain."""

    ABOUT = "host"
    LEVEL = 7
    NEEDS = "admin:cluster"

    host: str


class NoteCrontabs(Command, frozen=True, kw_only=True):
    """Record what a worker's report has shown, if the adoption of `adopted_us` still holds."""

    LEVEL = 7
    IS_AUTOMATIC = True

    host: str
    adopted_us: Instant
    status: CrontabStatus


class AdoptionChanged(Event, frozen=True, kw_only=True):
    """The record of an adopted machine has changed, or was removed if it is None."""

    host: str
    adoption: Adoption | None


class EarlyExitNoted(Event, frozen=True, kw_only=True):
    """An adopted line has ended at one of its conditions for the first time."""

    host: str
    job: Job
    execution_id: ExecutionId
