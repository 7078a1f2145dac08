"""API models for the current usage of namespace quotas and semaphores."""

from __future__ import annotations

from pydantic import Field

from app.api.envelope import Shape


class NamespaceUse(Shape):
    """A namespace's usage of its quotas. Quotas that are not listed are unlimited."""

    name: str
    title: str
    owner: str
    is_described: bool = Field(
        description=(
            "Whether the namespace is explicitly defined, instead of existing only because it "
            "has jobs."
        )
    )
    weight: float
    quotas: dict[str, int]
    jobs: int
    running: int = Field(
        description=(
            "Number of runs that have started and not finished, including those being retried."
        )
    )
    waiting: int = Field(description="Number of runs waiting for a quota or a semaphore.")
    begun_this_minute: int = Field(
        description="Number of runs started in this minute. Only counted if a quota limits it."
    )
    history_bytes: int | None = Field(
        description=(
            "Size of the namespace's history on this node. Measured hourly, and only if a "
            "quota limits it."
        )
    )


class NamespacesUse(Shape):
    """The quota usage of all namespaces, sorted by name."""

    namespaces: list[NamespaceUse]
    total: int


class PlacedRun(Shape):
    """A run that holds a semaphore permit or is waiting for one."""

    execution_id: str
    job: str
    scheduled_time: str
    started_at: str | None


class SemaphoreUse(Shape):
    """The current usage of a semaphore.

    `holders` and `line` (the queue) list the first few runs that the caller may see.
    """

    namespace: str
    name: str
    description: str
    permits: int
    taken: int
    waiting: int
    holders: list[PlacedRun]
    line: list[PlacedRun]


class SemaphoresUse(Shape):
    """The usage of all semaphores, sorted by namespace and name."""

    semaphores: list[SemaphoreUse]
    total: int
