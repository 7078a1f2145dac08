"""Copies the cluster-wide settings to a node's generated ones, which it reads when it starts."""

from __future__ import annotations

import asyncio
from functools import reduce
from operator import getitem
from typing import Any, Final

from app.config.generated import (
    OVERRIDDEN,
    SETTINGS,
    read_generated,
    update_generated,
    write_generated,
)
from app.config.node import Config
from app.features.cluster_settings.record import config_after_restart, read_values, stored_record
from app.node.context import NodeContext
from engine.model.resource import Resource

POLL_INTERVAL_S: Final = 0.5


class SettingsMirror:
    """Follows the record. It fails rather than store settings with which the node cannot start."""

    def __init__(self, node: NodeContext):
        self._node = node

    async def run(self) -> None:
        node, mirrored = self._node, None
        while True:
            record = stored_record(node)
            current = record.version, node.keyring.is_missing_key(record.sealed.values())
            # A node that is catching up sees outdated versions.
            if current != mirrored and not node.control.health_problem():
                await self._apply(record)
                mirrored = current
            await asyncio.sleep(POLL_INTERVAL_S)

    async def _apply(self, record: Resource) -> None:
        node, settings = self._node, self._node.replication.settings
        is_new = await asyncio.to_thread(self._store, record, await read_values(node, record))
        started_us = node.clock.now_us() - node.control.uptime_s() * 1e6
        was_missed = is_new and settings.pending and record.updated_us < started_us
        (settings.restart_requested if was_missed else settings.checked).set()
        settings.stored_version = record.version

    def _store(self, record: Resource, values: dict[str, Any]) -> bool:
        """Store the record's values, and undo those that it has lost. Return if any changed."""
        node, file = self._node, self._node.data_dir / OVERRIDDEN
        stored = read_generated(node.data_dir / SETTINGS)
        # An equal value came from the record too, when the node joined.
        replaced = {key: stored.get(key) for key in values if stored.get(key) != values[key]}
        earlier = dict.fromkeys(values) | replaced | read_generated(file)
        changes = {key: earlier[key] for key in earlier.keys() - record.sealed.keys()} | values
        later = config_after_restart(node, changes)
        node.replication.settings.pending = tuple(
            key for key in sorted(changes) if _value(later, key) != _value(node.config, key)
        )
        write_generated(file, earlier)
        return update_generated(node.data_dir, changes)


def _value(config: Config, key: str) -> Any:
    section, *path = key.split(".")
    return reduce(getitem, path, config.sections[section].model_dump(by_alias=True))
