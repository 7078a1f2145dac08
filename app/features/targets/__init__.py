"""Targets of jobs: protocols, connections and circuit breakers."""

from app.feature import Command, Feature, Routes

FEATURE = Feature(
    routes=(
        Routes("connections_api:router", under=("/api/v1/connections/*/-",)),
        Routes("api:router", under=("/api/v1/targets/-",)),
        Routes("protocols_api:router", under=("/api/v1/protocols",)),
    ),
    commands=(
        Command("config target", "cli:app"),
        Command("config connection", "connections_cli:app"),
    ),
    setup="identity_warnings:setup",
    pages=("targets", "connections"),
    metrics=("metrics:collector",),
)
