"""Cluster status, health checks, membership and leadership transfer."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    requires=("pauses",),
    routes=(Routes("health_api:router"), Routes("api:router"), Routes("internal_api:router")),
    # Health checks are for load balancers and supervisors. Peer nodes present their own token.
    public_paths=(
        "/health",
        "/live",
        "/ready",
        "/internal/history",
        "/internal/keys",
        "/internal/limits",
        "/internal/members",
        "/internal/tasks",
        "/internal/transfer",
    ),
    commands=(Command("cluster", "cli:app", Heading.GOVERN),),
    server_commands=("server_cli:recover",),
    pages=("cluster",),
)
