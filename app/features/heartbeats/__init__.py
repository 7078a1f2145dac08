"""Heartbeat monitors for jobs that run elsewhere, with a Healthchecks-compatible API."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    requires=("jobs",),
    routes=(
        Routes(
            "healthchecks_api:router",
            under=("/api/v3/checks", "/api/v3/channels", "/api/v3/status"),
        ),
        Routes("api:router", under=("/api/v1/heartbeats",)),
        Routes("pings_api:router"),
    ),
    commands=(
        Command("watch", "cli:watch", Heading.OPERATE),
        Command("exec", "cli:execute", Heading.OPERATE),
    ),
)
