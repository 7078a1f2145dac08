"""Creates the node's reporter, and adds the `report` protocol."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from app.features.reports.report_dispatch import report_protocol
from app.features.reports.reporter import Reporter
from app.node.context import NodeContext
from engine.core.ids import Instant
from engine.dispatch.dispatcher import Request
from engine.model.kinds import ValidatedResource


def setup(node: NodeContext) -> None:
    node.hooks.protocols["report"] = report_protocol(partial(_run_report_job, node))
    node.hooks.resource_checks.append(partial(_check_reports, node))
    node.hooks.after_dispatch_stop.append(node.get(reporter).close)


def reporter(node: NodeContext) -> Reporter:
    return Reporter(node.export_dir)


def _run_report_job(node: NodeContext, request: Request, started_us: Instant) -> tuple[str, str]:
    from app.features.reports.scheduled import run_report_job  # not at start-up

    return run_report_job(node, node.get(reporter), request, started_us)


async def _check_reports(node: NodeContext, documents: Sequence[ValidatedResource]) -> None:
    if any(document.kind == "report" for document in documents):
        from app.features.reports.definitions import check_queries_exist  # not at start-up

        check_queries_exist(node.view, documents)
