"""Deletes unused code from a full disk. A result leaves a node only for cold storage."""

from __future__ import annotations

from typing import Final

import structlog

from app.features.files.references import content_in_use, require_history
from app.node.context import NodeContext
from engine.core.clock import MINUTE_US
from engine.core.errors import NotReady
from engine.files.store import Area
from engine.logs.space import Disk

log = structlog.get_logger(__name__)

NEW_US: Final = 10 * MINUTE_US
"""Code is stored before the job that refers to it, so it is safe for this long."""


def delete_unused_code(node: NodeContext) -> None:
    """Delete the code that no job or retained run uses, oldest first, while the disk is full."""
    store = node.dispatch.contents
    if Disk.of(node.data_dir).has_space():
        return
    try:
        require_history(node)
    except NotReady as error:
        log.warning("no code deleted for lack of space", reason=str(error))
        return
    in_use = content_in_use(node.view, node.history)
    before_us = node.dispatch.logs.clock.now_us() - NEW_US
    for entry in sorted(store.entries(Area.CODE)):
        if entry.used_us >= before_us or Disk.of(node.data_dir).has_space():
            return
        if entry.id not in in_use:
            store.delete([entry])
            log.warning("unused code deleted for lack of space", code=entry.id.digest)
