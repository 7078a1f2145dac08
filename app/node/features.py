"""Runs what the features declare for a node: services, alarms, metrics and lifespans."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial
from typing import Final

from prometheus_client import Metric
from prometheus_client.registry import Collector

from app.feature import Feature, Service, features
from app.node.context import NodeContext
from engine.core.supervisor import spawn
from engine.guard.namespace_set import NamespaceSet

CONDITION_POLL_S: Final = 0.5


class FeatureHost:
    """The features of one node. Creating it loads all that must exist before the log is read."""

    def __init__(self, node: NodeContext):
        self._node = node
        declared = list(features())
        self._services = [
            (feature, service)
            for feature in declared
            for service in feature.services
            if service.enabled(node.config)
        ]
        for feature, service in self._services:
            if service.when is None:
                node.get(feature.resolve(service.ref))
        self._alarms = [feature.resolve(feature.alarms) for feature in declared if feature.alarms]
        self._lifespans = [
            feature.resolve(feature.lifespan) for feature in declared if feature.lifespan
        ]
        self._entered = ExitStack()

    def start_leader_services(self) -> list[asyncio.Task[None]]:
        return self._start("leader")

    def start_node_services(self) -> list[asyncio.Task[None]]:
        return self._start("every node")

    def enter_lifespans(self) -> None:
        for lifespan in self._lifespans:
            self._entered.enter_context(lifespan(self._node))

    def exit_lifespans(self) -> None:
        self._entered.close()

    def alarms(self, namespaces: NamespaceSet) -> Iterator[str]:
        """Yield the alarms of all features that a reader of these namespaces may see."""
        for alarms in self._alarms:
            yield from alarms(self._node, namespaces)

    def _start(self, on: str) -> list[asyncio.Task[None]]:
        return [
            spawn(service.name, partial(self._run, feature, service), may_return=service.may_return)
            for feature, service in self._services
            if service.on == on
        ]

    async def _run(self, feature: Feature, service: Service) -> None:
        if service.when is not None:
            while not service.when(self._node):  # noqa: ASYNC110  # Raft's thread changes the state
                await asyncio.sleep(CONDITION_POLL_S)
            # The scheduler runs in this event loop, so the import must not.
            await asyncio.to_thread(feature.resolve, service.ref)
        await self._node.get(feature.resolve(service.ref)).run()


class FeatureCollector(Collector):
    """Exports the metrics that features declare. Their collectors load at the first scrape."""

    def __init__(self, node: NodeContext):
        self._node = node

    def describe(self) -> Iterator[Metric]:
        """Describe no metrics; otherwise, registering this collector would load them all."""
        return iter(())

    def collect(self) -> Iterator[Metric]:
        for feature in features():
            for ref in feature.metrics:
                yield from self._node.get(feature.resolve(ref)).collect()
