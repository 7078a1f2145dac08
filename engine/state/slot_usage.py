"""The replicated record of which runs hold concurrency slots, and which wait for one."""

from __future__ import annotations

from dataclasses import dataclass, field

from engine.core.ids import ExecutionId, Instant


@dataclass(slots=True)
class SlotUsage:
    """The usage of concurrency slots and per-minute quotas.

    Slots are identified by the key of their resource, such as `semaphore/default/db-load`.

    Attributes:
        quotas: the quotas of each namespace that has any.
        holders: the runs that hold a slot.
        lines: the runs that wait for a slot, each with the log index at which it was queued.
        minutes: the latest minute in which each namespace starts runs, and their number.
    """

    quotas: dict[str, dict[str, int]] = field(default_factory=dict)
    holders: dict[str, dict[ExecutionId, None]] = field(default_factory=dict)
    lines: dict[str, dict[ExecutionId, int]] = field(default_factory=dict)
    minutes: dict[str, tuple[Instant, int]] = field(default_factory=dict)
