"""Regions: several clusters that share jobs and take over from each other."""

from app.feature import Command, Feature, Routes, Service

FEATURE = Feature(
    requires=("calendars",),
    routes=(
        Routes("api:router", under=("/api/v1/regions/-",)),
        Routes("peers_api:router", under=("/api/v1/regions/-",)),
        Routes("edits_api:router", under=("/api/v1/regions/-",)),
        Routes("internal_api:router", under=("/internal/regions",)),
    ),
    # Peer nodes present their own token.
    public_paths=("/internal/regions",),
    commands=(
        Command("cluster region", "cli:app"),
        Command("cluster placement", "cli:placements"),
    ),
    pages=("regions",),
    services=(
        Service("regions", "wiring:coordinator"),
        Service(
            "region-sync",
            "replication:replicator",
            when=lambda node: bool(node.view.locator.region),
        ),
    ),
    metrics=("wiring:collector",),
    alarms="wiring:alarms",
)
