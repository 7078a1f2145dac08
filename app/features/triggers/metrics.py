"""Metrics and alarms for the event sources of triggers, on the node that reads them."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from app.node.context import NodeContext
from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import SECOND_US, Clock
from engine.guard.namespace_set import NamespaceSet

if TYPE_CHECKING:
    from app.features.triggers.schemas import TriggerSource

GRACE_US: Final = 30 * SECOND_US
"""Time that a source may be unreachable, such as during a restart, before an alarm."""


@dataclass
class SourceState:
    """The health of one event source. `lag` is None if unknown; `failing_us` 0 if healthy."""

    error: str = ""
    failing_us: int = 0
    lag: int | None = None


@dataclass(eq=False)
class SourceStates(Collector):
    """The health of each trigger's event source, by the trigger's `namespace/name`.

    Attributes:
        clock: measures how long a source has been unreadable.
        silent: the triggers that received no event within their `silence` period, with that period.
        lost_events: the alarms for the triggers that could not decide on a recent event.
    """

    clock: Clock
    read: dict[str, SourceState] = field(default_factory=dict)
    silent: dict[str, str] = field(default_factory=dict)
    lost_events: Sequence[Alarm] = ()

    def fail(self, trigger: str, error: str) -> None:
        """Record why a trigger's source cannot be read, or clear the error with ""."""
        state = self.read.setdefault(trigger, SourceState())
        state.error = error
        state.failing_us = (state.failing_us or self.clock.monotonic_us()) if error else 0
        state.lag = None  # no longer known

    def note(self, trigger: str, lag: int | None) -> None:
        """Record that a trigger's source was read, and how many messages are waiting in it."""
        self.fail(trigger, "")
        self.read[trigger].lag = lag

    def retain_only(self, triggers: Collection[str]) -> None:
        """Drop the source health of all triggers but these, as the others are no longer read."""
        for trigger in self.read.keys() - triggers:
            del self.read[trigger]

    def forget(self) -> None:
        """Drop the state of all triggers' event sources, because another node now reads them."""
        self.read.clear()
        self.silent.clear()
        self.lost_events = ()

    def status_documents(self) -> list[TriggerSource]:
        """Return the status of each trigger's source.

        `up` is None for a trigger that is only listed as silent and reads from no server.
        """
        read, silent = self.read.copy(), self.silent.copy()
        return [
            {
                "trigger": trigger,
                "up": not read[trigger].error if trigger in read else None,
                "error": read[trigger].error if trigger in read else "",
                "lag": read[trigger].lag if trigger in read else None,
                "silent": silent.get(trigger, ""),
            }
            for trigger in sorted({*read, *silent})
        ]

    def alarms(self) -> Iterator[Alarm]:
        """Yield alarms for the triggers that fail or receive no events."""
        yield from self.lost_events
        now_us = self.clock.monotonic_us()
        for trigger, state in sorted(self.read.copy().items()):
            namespace, _, name = trigger.partition("/")
            if state.error and now_us - state.failing_us >= GRACE_US:
                yield Alarm(
                    AlarmCode.TRIGGER_SOURCE_FAILING,
                    f"the trigger {trigger} cannot read its source: {state.error}",
                    name,
                    namespace,
                )
        for trigger, since in sorted(self.silent.copy().items()):
            namespace, _, name = trigger.partition("/")
            yield Alarm(
                AlarmCode.TRIGGER_SILENT,
                f"no event has reached the trigger {trigger} for {since}",
                name,
                namespace,
            )

    def collect(self) -> Iterator[Metric]:
        """Yield the availability and lag of each trigger's source."""
        readable = GaugeMetricFamily(
            "chronos_source_up", "1 while the source of a trigger can be read.", labels=("trigger",)
        )
        lag = GaugeMetricFamily(
            "chronos_source_lag_messages",
            "Number of messages waiting in the source of a trigger.",
            labels=("trigger",),
        )
        for trigger, state in self.read.copy().items():
            readable.add_metric((trigger,), float(not state.error))
            if state.lag is not None:
                lag.add_metric((trigger,), state.lag)
        yield from (readable, lag)


def source_states(node: NodeContext) -> SourceStates:
    return SourceStates(node.clock)


def alarms(node: NodeContext, _namespaces: NamespaceSet) -> Iterator[Alarm]:
    yield from node.get(source_states).alarms()
