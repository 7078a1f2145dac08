"""All that keeps to Git, put together for a node."""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Mapping
from pathlib import Path
from typing import Any

from app.config import Config
from app.gate.gate import Gate
from app.gitops.drift import Drift
from app.gitops.fetcher import Fetcher
from app.gitops.offers import Offers
from app.gitops.planning import Planner
from app.gitops.promoting import Promoter
from app.gitops.pulls import Forges, PullPlans
from app.gitops.syncing import Repositories
from app.room_settings import job_defaults
from engine.core.clock import Clock
from engine.dispatch.egress import Egress
from engine.history.readable import Readable
from engine.raft.store import Store


class GitOps:
    """See the module.

    Args:
        config: of this node, whose id is `node`.
        gate: writes what repositories say.
        history: tells who changed what.
        epoch: under which this node leads.
        clock: the cluster's time.
        egress: opens the connections that repositories name.
        folder: where this node keeps what it fetched.

    Attributes:
        planner: says what a branch would change.
        promoter: brings one branch to another.
        pull_plans: tell pull requests what they would change.
        beside: what runs while this node leads, by name.
    """

    def __init__(
        self,
        config: Config,
        store: Store,
        gate: Gate,
        history: Readable,
        *,
        epoch: Callable[[], int],
        clock: Clock,
        egress: Egress,
        folder: Path,
    ):
        view = store.view
        repositories = Repositories(
            config.cluster.node_id,
            store,
            gate,
            epoch=epoch,
            clock=clock,
            egress=egress,
            folder=folder,
        )
        # Apart from what is synced, which need not wait for plans.
        plans = Fetcher(egress, folder / "plans")
        forges = Forges(egress, plans)
        offers = Offers(view, Drift(view, history), job_defaults(config), plans)
        self.planner = Planner(view, gate, clock, plans, history)
        self.promoter = Promoter(self.planner, forges, plans)
        self.pull_plans = PullPlans(
            view, clock, self.planner, forges, offers, config.notifications.console_url
        )
        self.beside: Mapping[str, Callable[[], Coroutine[Any, Any, None]]] = {
            "git-sync": repositories.run,
            "pull-requests": self.pull_plans.run,
        }
