"""How the sources of triggers do: metrics and alarms, which the node that reads them has."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass, field
from typing import Any, Final

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from engine.core.clock import SECOND_US, Clock
from engine.guard.places import EVERYWHERE, Places

GRACE_US: Final = 30 * SECOND_US
"""So long a server may be away, as when it starts anew, before somebody should look."""


@dataclass
class SourceState:
    """One that is read. `lag` is None while nobody knows it, `failing_us` 0 while all is well."""

    fault: str = ""
    failing_us: int = 0
    lag: int | None = None


@dataclass(eq=False)
class SourceStates(Collector):
    """By trigger, as `namespace/name`.

    Attributes:
        clock: for how long a source cannot be read.
        silent: triggers to which nothing came for as long as `silence` says, and that.
    """

    clock: Clock
    read: dict[str, SourceState] = field(default_factory=dict)
    silent: dict[str, str] = field(default_factory=dict)

    def fail(self, trigger: str, fault: str) -> None:
        """Note why a source cannot be read, or "" where it can."""
        state = self.read.setdefault(trigger, SourceState())
        state.fault = fault
        state.failing_us = (state.failing_us or self.clock.monotonic_us()) if fault else 0
        state.lag = None  # nobody knows any more

    def note(self, trigger: str, lag: int | None) -> None:
        """Note that a source was read, and what waits there."""
        self.fail(trigger, "")
        self.read[trigger].lag = lag

    def keep(self, triggers: Collection[str]) -> None:
        """Forget all others: they are read no more."""
        for trigger in self.read.keys() - triggers:
            del self.read[trigger]

    def forget(self) -> None:
        """Know nothing: another node reads them."""
        self.read.clear()
        self.silent.clear()

    def told(self) -> list[dict[str, Any]]:
        """What each does; `up` is None where a trigger only fell silent, and reads no server."""
        read, silent = self.read.copy(), self.silent.copy()
        return [
            {
                "trigger": trigger,
                "up": not read[trigger].fault if trigger in read else None,
                "fault": read[trigger].fault if trigger in read else "",
                "lag": read[trigger].lag if trigger in read else None,
                "silent": silent.get(trigger, ""),
            }
            for trigger in sorted({*read, *silent})
        ]

    def alarms(self, namespaces: Places = EVERYWHERE) -> Iterator[str]:
        """The alarms for the triggers of these namespaces that fail or receive nothing."""
        now_us = self.clock.monotonic_us()
        for trigger, state in sorted(self.read.copy().items()):
            is_failing = state.fault and now_us - state.failing_us >= GRACE_US
            if is_failing and trigger.partition("/")[0] in namespaces:
                yield f"the trigger {trigger} cannot read its source: {state.fault}"
        for trigger, since in sorted(self.silent.copy().items()):
            if trigger.partition("/")[0] in namespaces:
                yield f"no event came to the trigger {trigger} for {since}"

    def collect(self) -> Iterator[Metric]:
        """A series for each."""
        readable = GaugeMetricFamily(
            "chronos_source_up", "1 while the source of a trigger can be read.", labels=("trigger",)
        )
        lag = GaugeMetricFamily(
            "chronos_source_lag_messages",
            "Messages that wait in the source of a trigger.",
            labels=("trigger",),
        )
        for trigger, state in self.read.copy().items():
            readable.add_metric((trigger,), float(not state.fault))
            if state.lag is not None:
                lag.add_metric((trigger,), state.lag)
        yield from (readable, lag)

    def describe(self) -> Iterator[Metric]:
        """Nothing, so that registering does not ask the node before it runs."""
        return iter(())
