"""Creates the components that sync, preview and promote Git repositories."""

from __future__ import annotations

from typing import Final

from app.config.component_settings import job_defaults
from app.features.gitops.alarms import alarm_sources
from app.features.gitops.controller import GitOpsController
from app.features.gitops.drift import Drift
from app.features.gitops.drift_proposals import DriftProposer
from app.features.gitops.fetcher import Fetcher
from app.features.gitops.preview import Planner
from app.features.gitops.promotion import Promoter
from app.features.gitops.pulls import Forges, PullPlans
from app.node.context import NodeContext

FOLDER: Final = "repositories"


def controller(node: NodeContext) -> GitOpsController:
    return GitOpsController(
        node.id,
        node.store,
        node.gate,
        epoch=node.epoch,
        clock=node.clock,
        egress=node.egress,
        folder=node.data_dir / FOLDER,
        contents=node.dispatch.contents,
    )


def _preview_fetcher(node: NodeContext) -> Fetcher:
    """Create a separate Git cache for sync previews, so that they never block a real sync."""
    return Fetcher(node.egress, node.data_dir / FOLDER / "plans")


def _forges(node: NodeContext) -> Forges:
    return Forges(node.egress, node.get(_preview_fetcher), node.clock)


def planner(node: NodeContext) -> Planner:
    return Planner(node.view, node.gate, node.clock, node.get(_preview_fetcher), node.history)


def promoter(node: NodeContext) -> Promoter:
    return Promoter(node.get(planner), node.get(_forges), node.get(_preview_fetcher))


def pull_request_plans(node: NodeContext) -> PullPlans:
    view, config = node.view, node.config
    proposer = DriftProposer(
        view,
        Drift(view, node.history),
        job_defaults(config),
        node.get(_preview_fetcher),
        node.hooks.template_form,
    )
    plans = PullPlans(
        view,
        node.clock,
        node.get(planner),
        node.get(_forges),
        proposer,
        config.notifications.console_url,
    )
    node.get(alarm_sources).append(plans.alarms)
    return plans
