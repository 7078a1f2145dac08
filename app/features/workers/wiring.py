"""Creates the service that hands runs to workers."""

from __future__ import annotations

from app.features.workers.worker_service import WorkerService
from app.node.context import NodeContext


def setup(node: NodeContext) -> None:
    service = node.get(worker_service)
    node.replication.replica.subscribe(service.on_committed, contain_errors=True)
    node.hooks.before_api_stop.append(service.stop)


def worker_service(node: NodeContext) -> WorkerService:
    dispatch = node.dispatch

    return WorkerService(
        node.gate.proposer,
        node.view,
        node.clock,
        dispatch.opener.secret,
        dispatch.logs,
        node.hooks.find_cluster_files,
    )
