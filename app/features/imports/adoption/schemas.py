"""API models for the machines whose crontabs Chronos has adopted."""

from __future__ import annotations

from typing import Any, Literal

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel


class LineProblem(ResponseModel):
    """Why a line of a crontab does not run."""

    file: str
    line: int
    """The line's number, or 0 for the whole file."""
    reason: str


class AdoptedMachine(ResponseModel):
    """A machine whose crontabs Chronos runs, as its worker last reported it."""

    host: str
    namespace: str
    worker: str
    follow: bool
    """Whether the jobs follow the crontabs. Otherwise, they were copied once."""
    root: str
    timezone: str
    """The time zone that replaces the machine's own, if any."""
    encoding: str
    adopted_at: str | None
    is_cron_running: bool
    jobs: list[str]
    """The jobs whose lines exist, as `namespace/name`."""
    removed_jobs: list[str]
    """The jobs whose lines were removed."""
    switched_off: dict[str, Literal["disabled", "paused", "held"]]
    """The jobs whose lines exist but do not run, each with the reason."""
    changed_files: list[str]
    """The crontabs that differ from their copy, if they are not followed."""
    problems: list[LineProblem]
    alarms: list[str]
    """The messages of the machine's alarms."""


class AdoptedMachines(ResponseModel):
    """The adopted machines, sorted by host."""

    adoptions: list[AdoptedMachine]


class AdoptionRequest(ApiModel):
    """A machine to adopt, as sent by `chronosctl cron adopt`."""

    crontabs: dict[str, Any] = Field(description="The machine's crontabs, as they are now.")
    namespace: str = "default"
    follow: bool = False
    root: str = "/"
    timezone: str = ""
    encoding: str = ""


class AdoptedLine(ResponseModel):
    """A followed line, and what the adoption does to its job."""

    file: str
    line: int
    job: str
    action: Literal["new", "changed", "unchanged"]
    changes: list[str]
    """The fields in which an existing job differs from the line."""


class AdoptionResult(ResponseModel):
    """The lines of an adopted machine that run, and the problems of the others."""

    lines: list[AdoptedLine]
    switched_off: dict[str, Literal["disabled", "paused", "held"]]
    """The jobs whose lines stay off, each with the reason."""
    problems: list[LineProblem]


class CrontabReport(ApiModel):
    """A worker's report of its machine's crontabs."""

    crontabs: dict[str, Any]


class CrontabReportTaken(ResponseModel):
    """The number of lines and files in a worker's report that cannot run."""

    problems: int


class MachineReleased(ResponseModel):
    """Confirmation that a machine is no longer watched."""

    host: str
