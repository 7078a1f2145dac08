"""The alarms about adopted machines."""

from __future__ import annotations

from collections.abc import Iterator

from app.node.context import NodeContext
from engine.core.alarms import Alarm
from engine.guard.namespace_set import NamespaceSet


def alarms(node: NodeContext, namespaces: NamespaceSet) -> Iterator[Alarm]:
    for adoption in node.view.adoptions():
        if adoption.namespace in namespaces:
            from app.features.imports.adoption.watching import adoption_alarms  # not at start-up

            yield from adoption_alarms(node.view, adoption, node.clock.now_us())
