"""Records a conflict between two regions."""

from __future__ import annotations

from typing import Any

from engine.state.messages.replicas import NoteReplicas
from engine.state.replicas import OPEN, Conflict, ReplicationUpdate
from tests.kit.api_node import ApiNode


def record_conflict(api_node: ApiNode, body: dict[str, Any] | None) -> str:
    """Record that an edit of the job `load` in the region `ap` was overruled."""
    store = api_node.store
    conflict = Conflict(
        thing="job/default/load", region="ap", at=store.now_us(), body=body, state=OPEN
    )
    store.apply(
        NoteReplicas(epoch=store.view.epoch, notes=ReplicationUpdate(conflicts=(conflict,)))
    )
    return conflict.id
