"""Exports traces from a node whose settings enable tracing."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from app.features.tracing.destinations import destination_of
from app.features.tracing.sampling import TraceLinks, sampler_for
from app.features.tracing.settings import TracesSettings
from app.node.context import NodeContext
from engine.core.alarms import Alarm
from engine.core.ids import ExecutionId
from engine.guard.namespace_set import NamespaceSet

if TYPE_CHECKING:
    from app.features.tracing.exporter import TraceExporter


def setup(node: NodeContext) -> None:
    exporter = node.get(trace_exporter)
    node.hooks.status_fields["traces"] = lambda: (
        exporter and {"to": exporter.url, "sent": exporter.sent, "dropped": exporter.dropped}
    )
    node.hooks.trace_url = TraceLinks(node.config.section(TracesSettings)).url_if_sampled
    if exporter is not None:
        node.replication.replica.subscribe(exporter.ended.on_committed, contain_errors=True)
        node.dispatch.feed.is_chosen = sampler_for(node.config.section(TracesSettings))
        node.hooks.after_dispatch_start.append(exporter.start)
        node.hooks.after_last_result.append(exporter.stop)


def trace_exporter(node: NodeContext) -> TraceExporter | None:
    """Create the exporter. If tracing is off, return None and do not import it."""
    settings = node.config.section(TracesSettings)
    if (destination := destination_of(settings)) is None:
        return None
    from app.features.tracing.buffer import TraceBuffer
    from app.features.tracing.exporter import TraceExporter

    return TraceExporter(
        settings,
        destination,
        TraceBuffer(node.view, node.epoch, sampler_for(settings)),
        node=node.id,
        clock=node.replication.machine_clock,
        is_busy=lambda: node.dispatch.worker.is_behind,
    )


def trace_url(node: NodeContext, run: ExecutionId) -> str:
    """Return the URL of the trace that contains a run, or "" if no link is configured."""
    exporter = node.get(trace_exporter)
    links = TraceLinks(node.config.section(TracesSettings))
    return links.url(exporter.ended.root_of(run) if exporter else run)


def alarms(node: NodeContext, _namespaces: NamespaceSet) -> Iterable[Alarm]:
    exporter = node.get(trace_exporter)
    return exporter.alarms() if exporter else ()
