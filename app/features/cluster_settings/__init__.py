"""Cluster-wide settings, rolling restarts, alarms about differing nodes, and the Raft secret."""

from __future__ import annotations

from typing import TYPE_CHECKING

from app.feature import Command, Feature, Routes, Service

if TYPE_CHECKING:
    from app.node.context import NodeContext

RECORD = "cluster.settings//default"


def _has_settings(node: NodeContext) -> bool:
    return node.view.resource(RECORD) is not None or node.replication.settings.has_cluster_values


def _may_differ(node: NodeContext) -> bool:
    return _has_settings(node) or any(
        report.settings and report.settings.capabilities != node.replication.settings.capabilities
        for report in node.tasks.reports.values()
    )


def _has_sealed_secret(node: NodeContext) -> bool:
    return bool(node.replication.raft.membership.sealed_secret)


FEATURE = Feature(
    routes=(
        Routes("api:router", under=("/api/v1/cluster/settings", "/api/v1/cluster/secret")),
        Routes("preflight:router", under=("/internal/settings",)),
        Routes("restart_api:router", under=("/api/v1/cluster/restart",)),
        Routes("restart:router", under=("/internal/restart",)),
    ),
    public_paths=("/internal/settings", "/internal/restart"),  # peers present their own token
    commands=(
        Command("cluster settings", "cli:app"),
        Command("cluster restart", "restart_cli:restart"),
        Command("cluster rotate-secret", "cli:rotate_secret"),
    ),
    services=(
        Service("settings-mirror", "mirror:SettingsMirror", "every node", when=_has_settings),
        Service("settings-alarms", "comparison:SettingsMonitor", "every node", when=_may_differ),
        Service("raft-secret", "rotation:SecretRotation", "every node", when=_has_sealed_secret),
    ),
)
