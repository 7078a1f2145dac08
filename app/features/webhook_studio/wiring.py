"""Creates the request bins and the sender of test requests."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from app.features.webhook_studio.resend import CaptureSender
from app.features.webhook_studio.studio import Studio
from app.node.context import NodeContext


def request_bins(node: NodeContext) -> Studio:
    view = node.view
    return Studio(
        node.data_dir,
        node.id,
        node.clock,
        view=view,
        keyring=node.keyring,
        peers=node.peers,
        tokens=node.peer_tokens,
        is_known=lambda: view.applied_index >= node.history.progress.watermark,
    )


def capture_sender(node: NodeContext) -> CaptureSender:
    """Create the sender of test requests. It sends from this node, even if that is a follower."""
    return CaptureSender(
        lambda on_results: node.dispatch.create_worker(on_results, lambda: True), node.clock
    )


@contextmanager
def lifespan(node: NodeContext) -> Iterator[None]:
    store = node.get(request_bins).store
    store.start()
    try:
        yield
    finally:
        node.get(capture_sender).stop()
        store.stop()
