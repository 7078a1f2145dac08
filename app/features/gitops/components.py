"""Assembles a node's GitOps services."""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Mapping
from pathlib import Path
from typing import Any

from app.config.component_settings import job_defaults
from app.config.load import Config
from app.features.gitops.controller import GitOpsController
from app.features.gitops.drift import Drift
from app.features.gitops.drift_proposals import DriftProposer
from app.features.gitops.fetcher import Fetcher
from app.features.gitops.preview import Planner
from app.features.gitops.promotion import Promoter
from app.features.gitops.pulls import Forges, PullPlans
from app.writes.gate import Gate
from engine.core.clock import Clock
from engine.dispatch.egress import Egress
from engine.history.readable import Readable
from engine.raft.store import Store


class GitOps:
    """A node's GitOps services: sync, plan previews, promotions and pull request comments.

    Args:
        config: this node's settings.
        gate: the write service, which applies the repositories' documents.
        history: records who changed what.
        epoch: returns this node's current leadership epoch.
        clock: the cluster's clock.
        egress: opens the connections that repositories refer to.
        folder: where this node stores the fetched data.

    Attributes:
        planner: previews what a branch would change.
        promoter: promotes one branch to another.
        pull_plans: comments on pull requests with what they would change.
        beside: the tasks that run while this node is the leader, by name.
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
        repositories = GitOpsController(
            config.cluster.node_id,
            store,
            gate,
            epoch=epoch,
            clock=clock,
            egress=egress,
            folder=folder,
        )
        # Use a separate cache, so that syncs never have to wait for previews.
        plans = Fetcher(egress, folder / "plans")
        forges = Forges(egress, plans)
        offers = DriftProposer(view, Drift(view, history), job_defaults(config), plans)
        self.planner = Planner(view, gate, clock, plans, history)
        self.promoter = Promoter(self.planner, forges, plans)
        self.pull_plans = PullPlans(
            view, clock, self.planner, forges, offers, config.notifications.console_url
        )
        self.beside: Mapping[str, Callable[[], Coroutine[Any, Any, None]]] = {
            "git-sync": repositories.run,
            "pull-requests": self.pull_plans.run,
        }
