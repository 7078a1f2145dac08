"""API models for workers, and for reports on attempts that run outside the nodes."""

from __future__ import annotations

from typing import Annotated, Any, Literal, NotRequired

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel


class WorkerRun(ResponseModel):
    """A run that a worker is currently executing."""

    execution_id: str
    job_id: str
    job_name: str
    namespace: str
    started_at: str | None


class Worker(ResponseModel):
    """A worker: a machine that runs commands for the cluster."""

    name: str
    labels: dict[str, str]
    state: Literal["ready", "silent"]
    """`silent` means that the worker has not been heard from for 30 seconds, and its attempts are
    considered lost.
    """
    version: str
    slots: int
    """Number of commands that the worker can run concurrently."""
    running: int
    """Number of commands that the worker is running, including those you may not see."""
    runs: list[WorkerRun]
    """The first of the worker's current runs that you are allowed to see."""
    since: str | None
    last_seen: str | None
    users: NotRequired[list[str]]
    """Whom commands may run as. This and the following are empty until its first claim."""
    modes: NotRequired[list[str]]
    timezone: NotRequired[str]
    booted_at: NotRequired[str | None]
    boot_id: NotRequired[str]


class MissingWorker(ResponseModel):
    """Runs that are waiting because no worker has the labels that they need."""

    labels: str
    runs: int
    since: str | None


class Workers(ResponseModel):
    """All workers sorted by name, and the runs that no available worker can take."""

    workers: list[Worker]
    missing: list[MissingWorker]


class WorkerDocument(ApiModel):
    """A worker's registration. `session` is a random string that identifies its process."""

    session: str
    labels: dict[str, str]
    version: str = ""
    places: int = 1
    machine: dict[str, Any] = Field({}, description="Its users, modes, time zone and boot.")
    holds: list[tuple[str, int]] = Field(
        [], description="The runs and attempts that it has taken over from the previous process."
    )


class Registered(ResponseModel):
    """Confirmation that a process is registered as a worker."""

    name: str
    silence_s: float
    """Seconds without contact after which the worker loses its runs."""
    index: int
    """A Raft log entry that is not older than the registration."""


class ClaimDocument(ApiModel):
    """A worker's request to claim runs, as sent by `chronos worker`."""

    session: str
    turn: int = Field(
        description=(
            "Sequence number of the claim. If a response is lost, repeat the claim with the same "
            "number."
        )
    )
    most: int = 1
    wait_s: float = 0.0
    index: int = 0
    holds: list[list[Any]] = Field(
        [],
        description=(
            "The attempts that the worker is running, as pairs of execution ID and attempt number."
        ),
    )


class HandedOver(ResponseModel):
    """The response to a worker's claim: which commands to start and which to stop."""

    index: int
    turn: int
    """Sequence number to use for the next claim."""
    orders: list[dict[str, Any]]
    stop: list[list[Any]]
    fenced: list[list[Any]]
    """Attempts that another worker could repeat, which must be terminated before their lease
    expires. They are taken from `orders`, or from `holds` if `most` and `wait_s` are 0.
    """
    lease_s: float
    """Seconds from the request until the lease of the `fenced` attempts expires."""
    nodes: NotRequired[list[str]]
    """The advertised URLs of the cluster's current nodes."""
    adoption: NotRequired[dict[str, Any] | None]
    """The adopted machine whose crontabs the worker must report, if any."""


class WorkerReport(ApiModel):
    """A worker's report of finished commands and of new output."""

    ended: list[dict[str, Any]] = Field([])
    wrote: list[dict[str, Any]] = Field([])


class WorkerLogs(ApiModel):
    """Pieces of the log files of a worker's commands."""

    pieces: list[dict[str, Any]] = Field([])
    dropped: int = Field(0, description="The logs that the worker deleted for lack of space.")


class LogsTaken(ResponseModel):
    """For each piece, the size of the node's copy of its file, or -1 if it needs no more of it."""

    sizes: list[int]


class ReportTaken(ResponseModel):
    """The number of entries in a worker's report that arrived too late to count."""

    late: int


class Dismissed(ResponseModel):
    """Confirmation that a worker was deregistered."""

    name: str


class Completion(ApiModel):
    """The final result of an attempt whose target continued working after responding."""

    status: Literal["success", "failed"] = "success"
    error: str = Field("", description="Why the attempt failed.")
    output: str = Field(
        "", description="Output of the attempt. The end of it is stored with the run."
    )
    outputs: dict[str, Any] = Field(
        {}, description="Values by name, which later steps can read. Numbers become metrics."
    )
    warnings: list[str] = Field([], description="Warnings to store with the run.")
    status_code: int = Field(
        0, description="The HTTP status of the response, if the target reports before responding."
    )


class Words(ApiModel):
    """A progress message from a target that is still working on an attempt."""

    text: str = ""


class Noted(ResponseModel):
    """Confirmation of a target's report on an attempt.

    `repeated` is true if the attempt had already ended with the same result.
    """

    execution_id: str
    attempt: int
    status: str
    repeated: NotRequired[Annotated[bool, Field(default=False)]]
