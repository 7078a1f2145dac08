"""Targets of jobs: protocols, connections and circuit breakers."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    routes=(
        Routes("connections_api:router", under=("/api/v1/connections/*/-",)),
        Routes("api:router", under=("/api/v1/targets/-",)),
        Routes("protocols_api:router", under=("/api/v1/protocols",)),
    ),
    commands=(
        Command("target", "cli:app", Heading.OPERATE),
        Command("connection", "connections_cli:app", Heading.BUILD),
    ),
    pages=("targets",),
    metrics=("metrics:collector",),
)
