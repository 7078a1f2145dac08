"""Alert rules, incidents, notification channels and the mobile web app."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from app.feature import Command, Feature, Heading, Routes, Service

if TYPE_CHECKING:
    from engine.model.resource import Resource


def may_be_alertmanager(channel: Resource) -> bool:
    """Return whether a channel may be an Alertmanager, without decrypting its address.

    `where` is missing if the channel was last saved with a redacted address and without that field.
    """
    where: str = channel.body.get("where", "")
    return not where or where.startswith("alertmanager+")


FEATURE = Feature(
    requires=("changes", "collaboration", "executions", "files", "logs", "tracing"),
    routes=(
        Routes(
            "api:router", under=("/api/v1/incidents", "/api/v1/channels/*/-", "/api/v1/channels/-")
        ),
        Routes("recipients_api:router", under=("/api/v1/rules/-",)),
        Routes("acknowledge_api:router", under=("/answer",)),
        Routes("phone_api:router", under=("/phone",)),
    ),
    public_paths=(
        re.compile(r"/answer/[^/]+"),  # an acknowledgment link contains its own secret
        "/phone",
        "/phone/icon.png",
        "/phone/manifest.json",
        "/phone/phone.css",
        "/phone/phone.js",
        "/phone/worker.js",
    ),
    commands=(
        Command("alert", "cli:alerts", Heading.OPERATE),
        Command("alert channel", "cli:channels"),
        Command("alert rule", "cli:rules"),
        Command("alert on-call", "cli:rotas"),
        Command("alert incident", "cli:app"),
    ),
    pages=("notifications", "channels"),
    services=(
        Service("notifier", "wiring:notifier"),
        Service(
            "alertmanager-resender",
            "alertmanager_resender:alertmanager_resender",
            when=lambda node: any(map(may_be_alertmanager, node.view.resources("channel"))),
        ),
        Service("mentions", "wiring:mention_notifier"),
        Service("fallback-notifier", "wiring:fallback_notifier", on="every node"),
        Service(
            "external-watcher",
            "wiring:external_heartbeat",
            enabled=lambda config: bool(config.notifications.watcher_url),
        ),
    ),
    alarms="wiring:alarms",
    setup="wiring:setup",
)
