"""Enforces the last published version of each baseline configuration on managed clusters."""

from __future__ import annotations

import structlog

from app.features.fleet import baselines
from app.features.fleet.pushes import (
    Delivery,
    Push,
    delivery_of,
    enforced_push,
    fingerprint,
    with_delivery,
)
from app.features.fleet.states import Check, FleetStates
from app.node.remote_clusters import ClusterClient, ClusterRequestError
from app.writes.gate import Gate
from engine.core.clock import SECOND_US, Clock
from engine.core.errors import ChronosError
from engine.core.ids import new_request_id
from engine.guard.caller import Caller
from engine.model.resource import BASELINE, Resource
from engine.state.view import View

log = structlog.get_logger(__name__)

CHECK_INTERVAL_US = 60 * SECOND_US
"""How often a member cluster is compared with a pushed baseline."""


class BaselineEnforcer:
    """Leader task that corrects managed clusters that differ from their baseline configuration.

    Args:
        view: the state that contains the clusters and baselines.
        gate: the write service, which records what each member has received.
        states: receives the result of each check.
        clock: decides when a check is due.
    """

    def __init__(self, view: View, gate: Gate, states: FleetStates, clock: Clock):
        self._view = view
        self._gate = gate
        self._states = states
        self._clock = clock

    async def enforce(self, key: str, dialed: str, calls: ClusterClient) -> None:
        """Check a managed cluster against each baseline configuration that is due, and fix it.

        Args:
            key: the cluster's resource key.
            dialed: the cluster's `fingerprint` when `calls` was opened.
            calls: the client for the cluster's API.
        """
        for baseline in self._view.resources(BASELINE):
            cluster = self._view.resource(key)
            if cluster is None or fingerprint(self._view, cluster) != dialed:
                return
            checks = self._states.by_name[cluster.name].baselines
            push = enforced_push(self._view, cluster, baseline.name)
            if push is None:
                checks.pop(baseline.name, None)
            elif self._is_due(checks.get(baseline.name), push):
                checks[baseline.name] = await self._check(cluster, push, calls)

    def _is_due(self, last: Check | None, push: Push) -> bool:
        if last is None or last.push != push.id or not last.is_conclusive:
            return True
        return not 0 <= self._clock.now_us() - last.at_us < CHECK_INTERVAL_US

    async def _check(self, cluster: Resource, push: Push, calls: ClusterClient) -> Check:
        try:
            drifted = await self._enforce(cluster, push, calls)
        except ChronosError as error:
            reason, is_refusal = (
                str(error),
                isinstance(error, ClusterRequestError) and error.is_refusal,
            )
            log.info(
                "baseline push failed", cluster=cluster.name, baseline=push.baseline, error=reason
            )
            return Check(push.id, self._clock.now_us(), fault=reason, is_conclusive=is_refusal)
        return Check(push.id, self._clock.now_us(), drifted)

    async def _enforce(self, cluster: Resource, push: Push, calls: ClusterClient) -> list[str]:
        """Apply a baseline configuration to a cluster; return the keys that still differ."""
        plan = await baselines.plan(calls, self._view, cluster, push)
        before = delivery_of(cluster, push)
        must_apply = bool(plan.differing) and (push.drift == "heal" or not before.is_of(push))
        if must_apply or plan.obsolete:
            await self._gate.proposer.barrier()  # this node may have lost the leadership
            self._require_enforced(cluster, push)
        if must_apply:
            await baselines.apply(calls, push)
        errors = await baselines.delete(calls, plan.obsolete)
        after = Delivery(push.digest, [*push.resource_keys, *errors], push.created_us, push.version)
        if after != before:
            await self._record(cluster, push, after)
        if errors:
            reasons = (f"{key} was not deleted: {error}" for key, error in errors.items())
            raise ClusterRequestError(
                "; ".join(reasons), min(error.status for error in errors.values())
            )
        if must_apply:
            plan = await baselines.plan(calls, self._view, cluster, push)
        return list(plan.differing)

    def _require_enforced(self, cluster: Resource, push: Push) -> None:
        """Raise `ChronosError` unless this baseline version is still enforced on a cluster."""
        latest = self._view.resource(cluster.key)
        if latest is None or enforced_push(self._view, latest, push.baseline) != push:
            raise ChronosError(
                "the baseline or the managed cluster was changed while the two were being compared"
            )

    async def _record(self, cluster: Resource, push: Push, delivery: Delivery) -> None:
        """Record that a managed cluster received a baseline version, even a superseded one."""
        latest = self._view.resource(cluster.key)
        if latest is not None and latest.created_us == cluster.created_us:
            await self._gate.resources.save_internal_data(
                latest,
                with_delivery(self._view, latest, push.baseline, delivery),
                actor=Caller(f"baseline:{push.baseline}"),
                request_id=new_request_id(),
                comment=f"received version {push.version} of the baseline {push.baseline}",
            )
