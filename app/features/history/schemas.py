"""API models for pruning and deleting history."""

from __future__ import annotations

from typing import NotRequired

from app.api.envelope import ResponseModel


class HistoryPruned(ResponseModel):
    """The result of pruning on this node. The other nodes prune at the same time."""

    finished: bool
    """False if the node is still working. It finishes in the background."""
    deleted_rows: int
    bytes_before: int
    bytes_after: int


class ImportDeleted(ResponseModel):
    """The result of deleting the runs that were imported under a label."""

    label: str
    finished: bool
    """False if the node is still working. It finishes in the background."""
    deleted: int
    remaining: int
    """Once finished, the runs that stay until their legal hold is deleted."""
    namespaces: NotRequired[dict[str, int]]
    """How many runs each namespace had under the label, apart from those in cold storage."""
