"""Triggers, which start jobs from events, webhooks, message brokers and files."""

import re

from app.feature import Command, Feature, Heading, Routes, Service

FEATURE = Feature(
    requires=("jobs", "overview", "subscriptions"),
    routes=(
        Routes("api:router", under=("/api/v1/events",)),
        Routes("api:all_triggers", under=("/api/v1/triggers/-",)),
        Routes("api:of_triggers", under=("/api/v1/triggers/*/-",)),
        Routes("webhook_api:router", under=("/hooks",)),
        Routes("internal_api:router", under=("/internal/sources",)),
    ),
    # Webhooks are signed, and peer nodes present their own token.
    public_paths=(re.compile(r"/hooks/[^/]+/[^/]+"), "/internal/sources"),
    commands=(
        Command("event trigger", "cli:triggers"),
        Command("event", "cli:app", Heading.OPERATE),
    ),
    pages=("triggers",),
    services=(
        Service("job-events", "wiring:internal_event_reader"),
        Service("sources", "wiring:source_manager"),
        Service(
            "file-triggers",
            "wiring:file_watcher",
            on="every node",
            enabled=lambda config: bool(
                config.scheduler.watched_folders or config.scheduler.namespace_folders
            ),
        ),
    ),
    metrics=("metrics:source_states",),
    alarms="metrics:alarms",
)
