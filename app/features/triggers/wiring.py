"""Creates the background tasks that read events for triggers."""

from __future__ import annotations

from app.config.component_settings import worker_limits
from app.features.triggers.internal_events import InternalEventReader
from app.features.triggers.metrics import source_states
from app.features.triggers.new_files import FileWatcher
from app.features.triggers.source_reader import SourceContext
from app.features.triggers.sources import SourceManager
from app.features.triggers.writes import EventWrites
from app.node.context import NodeContext
from app.node.watched_folders import WatchedFolders


def _events(node: NodeContext) -> EventWrites:
    """Create the writer through which background tasks pass events to triggers.

    The write service's own writer belongs to the API's event loop.
    """
    return EventWrites(node.gate)


def internal_event_reader(node: NodeContext) -> InternalEventReader:
    return InternalEventReader(node.id, node.store, node.history, node.get(_events))


def source_manager(node: NodeContext) -> SourceManager:
    context = SourceContext(
        view=node.view,
        events=node.get(_events),
        clock=node.clock,
        egress=node.egress,
        limits=worker_limits(node.config, 1),
        states=node.get(source_states),
    )
    return SourceManager(context, node.history)


def file_watcher(node: NodeContext) -> FileWatcher:
    settings = node.config.scheduler
    return FileWatcher(
        node.id,
        WatchedFolders(settings.watched_folders, settings.namespace_folders),
        node.view,
        node.get(_events),
        clock=node.clock,
        checkpoints=node.data_dir / "file-triggers",
    )
