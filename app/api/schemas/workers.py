"""Workers, and what is reported of attempts that go on outside of the nodes."""

from __future__ import annotations

from typing import Any, Literal

from pydantic import Field

from app.api.schemas.envelope import Shape


class WorkerRun(Shape):
    """A run that a worker has in its hands."""

    execution_id: str
    job_id: str
    job_name: str
    namespace: str
    started_at: str | None


class Worker(Shape):
    """A machine that runs commands for the cluster."""

    name: str
    labels: dict[str, str]
    state: Literal["ready", "silent"] = Field(
        description="silent: it was not heard of for 30 s, and what it ran is lost."
    )
    version: str
    places: int = Field(description="How many commands it runs at once.")
    running: int = Field(description="How many it runs now, those of others included.")
    runs: list[WorkerRun] = Field(description="The first of them, as far as you may see them.")
    since: str | None
    last_heard: str | None


class MissingWorker(Shape):
    """Runs that wait for a worker that is not there."""

    labels: str
    runs: int
    since: str | None


class Workers(Shape):
    """All workers, by name, and what waits for others."""

    workers: list[Worker]
    missing: list[MissingWorker]


class WorkerDocument(Shape):
    """What a worker says of itself; `session` is random text of its process."""

    session: str
    labels: dict[str, str]
    version: str = ""
    places: int = 1


class Registered(Shape):
    """A process that is a worker now."""

    name: str
    silence_s: float = Field(description="Unheard of for longer, it loses what it runs.")


class ClaimDocument(Shape):
    """What a worker asks for; see `chronos worker`."""

    session: str
    turn: int = Field(description="Numbers the claims; a lost answer is asked for by its number.")
    most: int = 1
    wait_s: float = 0.0
    index: int = 0
    holds: list[list[Any]] = Field([], description="Pairs of an execution's id and its attempt.")


class HandedOver(Shape):
    """What a worker is to run, and what it is to end."""

    index: int
    turn: int = Field(description="The number of the next claim.")
    orders: list[dict[str, Any]]
    stop: list[list[Any]]
    fenced: list[list[Any]] = Field(
        description="The attempts that another worker could repeat: of `orders`, or of `holds` if "
        "`most` and `wait_s` are 0. Terminate them before their lease expires."
    )
    lease_s: float = Field(description="Seconds from the request until that lease expires.")


class WorkerReport(Shape):
    """What became of a worker's commands."""

    ended: list[dict[str, Any]] = Field([])
    wrote: list[dict[str, Any]] = Field([])


class ReportTaken(Shape):
    """How much of a report came too late to count."""

    late: int


class Dismissed(Shape):
    """A worker that is none any more."""

    name: str


class Completion(Shape):
    """How an attempt ended whose target worked on after its answer."""

    status: Literal["success", "failed"] = "success"
    error: str = Field("", description="Why it failed.")
    output: str = Field("", description="Kept with the execution, the end of it.")


class Words(Shape):
    """What a target says of its work meanwhile."""

    text: str = ""


class Noted(Shape):
    """A report that counts; `repeated` where the attempt had ended so already."""

    execution_id: str
    attempt: int
    status: str
    repeated: bool = False
