"""API models for the current usage of namespace quotas and semaphores."""

from __future__ import annotations

from app.api.envelope import ResponseModel


class NamespaceUse(ResponseModel):
    """A namespace's usage of its quotas. Quotas that are not listed are unlimited."""

    name: str
    title: str
    owner: str
    is_described: bool
    """Whether the namespace is explicitly defined, instead of existing only because it has jobs."""
    weight: float
    quotas: dict[str, int]
    jobs: int
    running: int
    """Number of runs that have started and not finished, including those being retried."""
    waiting: int
    """Number of runs waiting for a quota or a semaphore."""
    begun_this_minute: int
    """Number of runs started in this minute. Only counted if a quota limits it."""
    history_bytes: int | None
    """Size of the namespace's history on this node. Measured hourly, and only if a
    quota limits it.
    """


class NamespacesUse(ResponseModel):
    """The quota usage of all namespaces, sorted by name."""

    namespaces: list[NamespaceUse]
    total: int


class PlacedRun(ResponseModel):
    """A run that holds a semaphore permit or is waiting for one."""

    execution_id: str
    job: str
    scheduled_time: str
    started_at: str | None


class SemaphoreUse(ResponseModel):
    """The current usage of a semaphore.

    `holders` and `line` (the queue) list the first few runs that the caller may see.
    """

    namespace: str
    name: str
    description: str
    permits: int
    taken: int
    """Number of permits in use."""
    waiting: int
    holders: list[PlacedRun]
    line: list[PlacedRun]


class SemaphoresUse(ResponseModel):
    """The usage of all semaphores, sorted by namespace and name."""

    semaphores: list[SemaphoreUse]
    total: int
