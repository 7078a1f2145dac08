"""Tells the releases of nodes, workers and regions apart."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from engine.state.messages.cluster import NodeRegistered

OLDEST_RELEASE: Final = "0.2.0"
"""The release that introduced `OLDEST_LEVEL`."""


def is_unsupported(version: str) -> bool:
    """Return whether a release is older than `OLDEST_RELEASE`.

    >>> is_unsupported("0.1.4"), is_unsupported("0.2.0"), is_unsupported("0.10.0")
    (True, False, False)
    """
    return version.startswith("0.1.")


def predates_cluster_ids(node: NodeRegistered) -> bool:
    """Return whether a node registered with release 0.1.2 or earlier, which stored no members."""
    return node.level < 5


def keeps_folders(worker_version: str) -> bool:
    """Return whether a worker of a supported release can keep a job's working folder."""
    return worker_version != OLDEST_RELEASE
