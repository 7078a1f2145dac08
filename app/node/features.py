"""Runs what the features declare for a node: services, alarms, metrics and lifespans."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, ExitStack, suppress
from functools import partial
from importlib import import_module
from typing import Final

from prometheus_client import Metric
from prometheus_client.registry import Collector

from app.feature import Feature, Service, builtin_features, failed_parts, features
from app.node.context import NodeContext
from engine.core.alarms import Alarm, AlarmCode
from engine.core.errors import ChronosError
from engine.core.extensions import installed
from engine.core.registry import add_installed
from engine.core.supervisor import UnexpectedExitError, spawn
from engine.core.waiting import wait_for_next_poll
from engine.guard.namespace_set import NamespaceSet

Condition = Callable[[NodeContext], bool]

CONDITION_POLL_S: Final = 0.5
_LAZY_REGISTRIES: Final = {
    "channels": "NotificationContent",
    "chat": "chat_command",
    "detectors": "detectors",
    "exporters": "exporters",
    "importers": "importers",
    "reports": "report_kinds",
    "sources": "sources",
    "vaults": "secret_providers",
}
"""For each entry-point group that loads on demand, a public name from its registry's module."""
_REQUIRED_FEATURES: Final = {
    "app.features.audit": "retention would delete data that is on legal hold",
    "app.features.plugins": "jobs would be saved and run without their plugins",
}
"""The features that enforce stored resources, each with what would happen without it."""


def check_required_features() -> None:
    """Raise `ChronosError` if a feature that a node cannot safely run without is missing."""
    present = {feature.package for feature in builtin_features()}
    for package, consequence in _REQUIRED_FEATURES.items():
        if package not in present:
            raise ChronosError(
                f"the node cannot start without the folder {package.replace('.', '/')}, because "
                f"{consequence}; restore the folder or reinstall Chronos"
            )


def load_extensions() -> None:
    """Load all installed extensions, so that the node can report which of them work."""
    for extension in installed():
        if name := _LAZY_REGISTRIES.get(extension.adds):
            with suppress(ModuleNotFoundError):  # the registry needs an extra that is missing
                getattr(import_module("chronos_cron.plugin"), name)
    add_installed()
    list(features())


def set_up_features(node: NodeContext) -> None:
    """Run the `setup` functions of the features. No part of the node may have started yet."""
    for feature in builtin_features():
        if feature.setup:
            feature.resolve(feature.setup)(node)


class FeatureHost:
    """The features of one node. Creating it loads all that must exist before the log is read."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._services: list[tuple[Feature, Service]] = []
        self._alarms: list[tuple[Feature, Callable[..., Iterable[Alarm | str]]]] = []
        self._lifespans: list[tuple[Feature, Callable[..., AbstractContextManager[object]]]] = []
        for feature in features():
            for service in feature.services:
                if service.enabled(node.config):
                    with feature.isolate(f"service {service.name}"):
                        if service.when is None:
                            node.get(feature.resolve(service.ref))
                        self._services.append((feature, service))
            if feature.alarms:
                with feature.isolate("alarms"):
                    self._alarms.append((feature, feature.resolve(feature.alarms)))
            if feature.lifespan:
                with feature.isolate("lifespan"):
                    self._lifespans.append((feature, feature.resolve(feature.lifespan)))
        self._entered = ExitStack()
        self._awaited: dict[asyncio.Future[None], Condition] = {}
        self._poll: asyncio.Task[None] | None = None

    def start_leader_services(self) -> list[asyncio.Task[None]]:
        return self._start("leader")

    def start_node_services(self) -> list[asyncio.Task[None]]:
        return self._start("every node")

    def enter_lifespans(self) -> None:
        for feature, lifespan in self._lifespans:
            with feature.isolate("lifespan"):
                entered = ExitStack()
                entered.enter_context(lifespan(self._node))
                self._entered.callback(_exit_lifespan, feature, entered)

    def exit_lifespans(self) -> None:
        self._entered.close()

    def alarms(self, namespaces: NamespaceSet) -> Iterator[Alarm]:
        """Yield the alarms of all features, for a reader of these namespaces."""
        found: list[Alarm] = []
        for feature, alarms in self._alarms:
            with feature.isolate("alarms"):
                found += map(_as_alarm, alarms(self._node, namespaces))
        yield from found
        for package, part in failed_parts():
            yield (
                Alarm(
                    AlarmCode.FEATURE_FAILED,
                    f"feature {package} failed on {self._node.id} ({part}): see that node's log "
                    "for the traceback",
                    f"{self._node.id}/{package}/{part}",
                )
            )

    def _start(self, on: str) -> list[asyncio.Task[None]]:
        return [
            spawn(service.name, partial(self._run, feature, service), may_return=service.may_return)
            for feature, service in self._services
            if service.on == on
        ]

    async def _wait_until(self, condition: Condition) -> None:
        """Wait for a service's condition. One task polls for all unused services."""
        if condition(self._node):
            return
        is_met = asyncio.get_running_loop().create_future()
        self._awaited[is_met] = condition
        if self._poll is None or self._poll.done():
            self._poll = asyncio.create_task(self._poll_conditions())
        await is_met

    async def _poll_conditions(self) -> None:
        # This polls because Raft's thread changes the state.
        while self._awaited:
            await wait_for_next_poll(CONDITION_POLL_S)
            for is_met, condition in [*self._awaited.items()]:
                try:
                    if not is_met.cancelled() and condition(self._node):
                        is_met.set_result(None)
                except (Exception, SystemExit) as error:  # it fails only its own service
                    is_met.set_exception(error)
                if is_met.done():
                    del self._awaited[is_met]

    async def _run(self, feature: Feature, service: Service) -> None:
        try:
            if service.when is not None:
                await self._wait_until(service.when)
                # The scheduler runs in this event loop, so the import must not.
                await asyncio.to_thread(feature.resolve, service.ref)
            await self._node.get(feature.resolve(service.ref)).run()
        except SystemExit as error:  # it would stop the event loop, and with it the node
            raise UnexpectedExitError(service.name) from error


def _exit_lifespan(feature: Feature, entered: ExitStack) -> None:
    with feature.isolate("lifespan"):
        entered.close()


class FeatureCollector(Collector):
    """Exports the metrics that features declare. Their collectors load at the first scrape."""

    def __init__(self, node: NodeContext):
        self._node = node

    def describe(self) -> Iterator[Metric]:
        """Describe no metrics; otherwise, registering this collector would load them all."""
        return iter(())

    def collect(self) -> Iterator[Metric]:
        metrics: list[Metric] = []
        for feature in features():
            for ref in feature.metrics:
                with feature.isolate(f"metrics {ref}"):
                    collected = list(self._node.get(feature.resolve(ref)).collect())
                    if not feature.is_builtin:
                        _check_samples(collected)
                    metrics += collected
        return iter(metrics)


def _check_samples(metrics: Iterable[Metric]) -> None:
    """Raise an exception for a sample that would make the whole scrape fail when it is rendered."""
    for metric in metrics:
        for sample in metric.samples:
            float(sample.value)
            if not all(isinstance(value, str) for value in sample.labels.values()):
                raise TypeError(f"the label values of the metric {sample.name} must be strings")


def _as_alarm(alarm: object) -> Alarm:
    """Convert the plain text that an extension may yield to an alarm."""
    return alarm if isinstance(alarm, Alarm) else Alarm(AlarmCode.OTHER, str(alarm))
