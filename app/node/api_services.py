"""Creates the services that route handlers use."""

from __future__ import annotations

from app.api.limits.lending import TokenBorrower
from app.node.context import NodeContext
from app.node.run_metrics import RunMetrics
from app.node.services import Services


def create_services(node: NodeContext) -> Services:
    """Return a node's services for route handlers, not yet limited to what a caller may see.

    Use `node.get(create_services)`, which creates them only once.
    """
    replication, dispatch = node.replication, node.dispatch
    return Services(
        context=node,
        config=node.config,
        clock=node.clock,
        callers=node.callers,
        owners=node.owners,
        accounts=node.accounts,
        gate=node.gate,
        view=node.view,
        queries=replication.queries,
        history=node.history,
        sandbox=node.sandbox,
        live=replication.live,
        run_metrics=RunMetrics(
            node.view,
            node.clock,
            epoch=node.epoch,
            jobs_max=node.config.metrics.prometheus.jobs_max,
            successes=replication.queries.last_successes,
            last_metrics=replication.queries.last_metrics,
        ),
        node=node.control,
        tasks=node.tasks,
        keyring=node.keyring,
        vaults=dispatch.vaults,
        egress=node.egress,
        token_borrower=TokenBorrower(
            node.peers.urls,
            tokens=node.peer_tokens,
            others=lambda: sum(peer.connected for peer in replication.raft.status().peers),
        ),
        attempts=replication.attempts,
    )
