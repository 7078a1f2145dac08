"""Copies the cluster-wide settings to a node's generated ones, which it reads when it starts."""

from __future__ import annotations

import asyncio
from functools import reduce
from operator import getitem
from typing import Any, Final

from app.config.generated import update_generated
from app.config.node import Config
from app.features.cluster_settings.record import config_after_restart, read_values, stored_record
from app.node.context import NodeContext

POLL_INTERVAL_S: Final = 0.5


class SettingsMirror:
    """Follows the record. It fails rather than store settings with which the node cannot start."""

    def __init__(self, node: NodeContext):
        self._node = node

    async def run(self) -> None:
        node, settings, version = self._node, self._node.replication.settings, 0
        while True:
            record = stored_record(node)
            # A node that is catching up sees outdated versions.
            if record.version != version and not node.control.health_problem():
                values, version = await read_values(node, record), record.version
                later = await asyncio.to_thread(config_after_restart, node, values)
                is_new = await asyncio.to_thread(update_generated, node.data_dir, values)
                settings.pending = tuple(
                    key for key in values if _value(later, key) != _value(node.config, key)
                )
                started_us = node.clock.now_us() - node.control.uptime_s() * 1e6
                was_missed = is_new and settings.pending and record.updated_us < started_us
                (settings.outdated if was_missed else settings.checked).set()
            await asyncio.sleep(POLL_INTERVAL_S)


def _value(config: Config, key: str) -> Any:
    section, *path = key.split(".")
    return reduce(getitem, path, config.sections[section].model_dump(by_alias=True))
