"""Tracks the calls, durations, errors and custom metrics of plugins.

A plugin that fails repeatedly is paused, for longer each time.
"""

from __future__ import annotations

import re
import threading
from collections import deque
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from app.features.plugins.protocol import PluginCallResult
from engine.core.clock import SECOND_US, Clock, rfc3339
from engine.core.ids import Instant
from engine.model.jobs.job import Document

if TYPE_CHECKING:
    from app.features.plugins.schemas import PluginCalls

CONSECUTIVE_ERRORS_MAX: Final = 5
"""Number of consecutive errors after which a plugin is paused."""
PAUSE_US: Final = 10 * SECOND_US
PAUSE_US_MAX: Final = 600 * SECOND_US
DURATION_SAMPLES: Final = 1_000
"""Number of recent calls whose durations are kept for percentiles."""
NAMES_MAX: Final = 50
NAME: Final = re.compile(r"[a-z][a-z0-9_]{0,62}")


class HookUsage:
    """The totals for the calls of one plugin hook on this node."""

    def __init__(self) -> None:
        self.calls = self.errors = self.took_us = self.fuel = 0
        self.latest: deque[int] = deque(maxlen=DURATION_SAMPLES)

    def document(self) -> Document:
        """Return the hook's totals in the form that is sent to other nodes."""
        return {
            "calls": self.calls,
            "faults": self.errors,
            "took_us": self.took_us,
            "fuel": self.fuel,
            "latest": list(self.latest),
        }


class PluginUsage:
    """One plugin's usage, custom metrics and pause state on this node."""

    def __init__(self) -> None:
        self.hooks: dict[str, HookUsage] = {}
        self.counts: dict[str, float] = {}
        self.gauges: dict[str, float] = {}
        self.memory = 0
        self.last_error, self.last_error_us = "", 0
        self.version = self.in_a_row = self.pauses = 0
        self.rests_until_us: Instant = 0


class PluginUsageTracker(Collector):
    """Records plugin usage and exports it to Prometheus. Thread-safe.

    Args:
        clock: timestamps errors, and times how long a failing plugin is paused.
    """

    def __init__(self, clock: Clock):
        self._clock = clock
        self._lock = threading.Lock()
        self._accounts: dict[str, PluginUsage] = {}

    def is_paused(self, name: str, version: int) -> bool:
        """Return whether a plugin version is currently paused. A new version starts unpaused."""
        account = self._accounts.get(name)
        return (
            account is not None
            and account.version == version
            and self._clock.now_us() < account.rests_until_us
        )

    def add(self, name: str, version: int, hook: str, done: PluginCallResult) -> None:
        """Record a plugin call, and pause the plugin after too many consecutive errors."""
        with self._lock:
            account = self._accounts.setdefault(name, PluginUsage())
            if account.version != version:
                account.version = version
                account.in_a_row = account.pauses = account.rests_until_us = 0
            cost = account.hooks.setdefault(hook, HookUsage())
            cost.calls += 1
            cost.took_us += done.took_us
            cost.fuel += done.fuel
            cost.latest.append(done.took_us)
            account.memory = max(account.memory, done.memory)
            if not done.fault:
                account.in_a_row = account.pauses = account.rests_until_us = 0
                return
            cost.errors += 1
            now = self._clock.now_us()
            account.last_error, account.last_error_us = done.fault, now
            account.in_a_row += 1
            if account.in_a_row >= CONSECUTIVE_ERRORS_MAX:
                rest_us = min(PAUSE_US << min(account.pauses, 10), PAUSE_US_MAX)
                account.rests_until_us = now + rest_us
                account.pauses += 1

    def note(self, name: str, counts: Mapping[str, float], gauges: Mapping[str, float]) -> str:
        """Record a plugin's custom counters and gauges. Return the error, or "" if valid."""
        with self._lock:
            account = self._accounts.setdefault(name, PluginUsage())
            for stored, reported in ((account.counts, counts), (account.gauges, gauges)):
                for metric, value in reported.items():
                    if not NAME.fullmatch(metric):
                        return (
                            f"{metric[:40]!r} is not a valid metric name; use a name such as "
                            "orders_sent"
                        )
                    if metric not in stored and len(stored) >= NAMES_MAX:
                        return f"it has more than {NAMES_MAX} metrics"
                    if stored is account.counts and value < 0:
                        return f"the counter {metric} cannot decrease; use a gauge instead"
                    stored[metric] = (
                        stored.get(metric, 0) + value if stored is account.counts else value
                    )
        return ""

    def documents(self) -> dict[str, Document]:
        """Return this node's usage data for each plugin, by name."""
        now = self._clock.now_us()
        with self._lock:
            return {
                name: {
                    "hooks": {hook: cost.document() for hook, cost in usage.hooks.items()},
                    "counts": dict(usage.counts),
                    "gauges": dict(usage.gauges),
                    "memory": usage.memory,
                    "fault": usage.last_error,
                    "fault_at": rfc3339(usage.last_error_us or None),
                    "rests_until": rfc3339(
                        usage.rests_until_us if usage.rests_until_us > now else None
                    ),
                }
                for name, usage in self._accounts.items()
            }

    # ---- for Prometheus --------------------------------------------------------------------------

    def describe(self) -> Iterator[Metric]:
        """Describe no metrics, so that registration does not collect any."""
        return iter(())

    def collect(self) -> Iterator[Metric]:
        """Yield the usage metrics and custom metrics of all plugins."""
        of_hook = ("plugin", "hook")
        calls = CounterMetricFamily(
            "chronos_plugin_calls", "Number of plugin calls.", labels=of_hook
        )
        errors = CounterMetricFamily(
            "chronos_plugin_faults",
            "Number of plugin calls that failed or were stopped.",
            labels=of_hook,
        )
        seconds = CounterMetricFamily(
            "chronos_plugin_seconds", "Total seconds spent in plugin calls.", labels=of_hook
        )
        custom_labels = ("plugin", "name")
        counts = CounterMetricFamily(
            "chronos_plugin_own", "Custom counters reported by plugins.", labels=custom_labels
        )
        gauges = GaugeMetricFamily(
            "chronos_plugin_own_value", "Custom gauges reported by plugins.", labels=custom_labels
        )
        with self._lock:
            for name, account in self._accounts.items():
                for hook, cost in account.hooks.items():
                    calls.add_metric((name, hook), cost.calls)
                    errors.add_metric((name, hook), cost.errors)
                    seconds.add_metric((name, hook), cost.took_us / 1e6)
                for metric, value in account.counts.items():
                    counts.add_metric((name, metric), value)
                for metric, value in account.gauges.items():
                    gauges.add_metric((name, metric), value)
        yield from (calls, errors, seconds, counts, gauges)


def merge_usage(nodes: Mapping[str, Mapping[str, Any]]) -> dict[str, Document]:
    """Merge the usage data of all nodes for each plugin. Times are in microseconds."""
    merged: dict[str, Document] = {}
    for node_usage in nodes.values():
        for name, usage in node_usage.items():
            total = merged.setdefault(
                name,
                {"hooks": {}, "counts": {}, "gauges": {}, "memory": 0, "fault": ""},
            )
            total["memory"] = max(total["memory"], usage["memory"])
            if (usage["fault_at"] or "") > (total.get("fault_at") or ""):
                total |= {"fault": usage["fault"], "fault_at": usage["fault_at"]}
            if usage["rests_until"]:
                total["rests_until"] = max(total.get("rests_until") or "", usage["rests_until"])
            for key, value in usage["counts"].items():
                total["counts"][key] = total["counts"].get(key, 0) + value
            total["gauges"] |= usage["gauges"]
            for hook, cost in usage["hooks"].items():
                hook_total = total["hooks"].setdefault(hook, HookUsage().document())
                for key, value in cost.items():
                    hook_total[key] += value
    return merged


def summarize_hook_usage(cost: Mapping[str, Any]) -> PluginCalls:
    """Summarize the calls of a plugin hook for display: counts, durations and instructions."""
    latest = sorted(cost["latest"])

    def share(part: float) -> int:
        return latest[min(len(latest) - 1, int(part * len(latest)))] if latest else 0

    return {
        "calls": cost["calls"],
        "faults": cost["faults"],
        "mean_us": round(cost["took_us"] / cost["calls"]) if cost["calls"] else 0,
        "p50_us": share(0.5),
        "p99_us": share(0.99),
        "most_us": latest[-1] if latest else 0,
        "instructions": round(cost["fuel"] / cost["calls"]) if cost["calls"] else 0,
    }
