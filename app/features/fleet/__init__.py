"""Fleet management: monitoring other clusters and enforcing baselines on them."""

from app.feature import Command, Feature, Routes, Service, any_resource

FEATURE = Feature(
    routes=(
        Routes("api:router", under=("/api/v1/fleet",)),
        Routes("baselines_api:router", under=("/api/v1/baselines/*/-",)),
        Routes("internal_api:router", under=("/internal/fleet",)),
    ),
    # Peer nodes present their own token.
    public_paths=("/internal/fleet",),
    commands=(
        Command("cluster fleet", "cli:app"),
        Command("cluster baseline", "baselines_cli:app"),
    ),
    pages=("fleet",),
    services=(Service("fleet", "wiring:fleet_monitor", when=any_resource("cluster", "baseline")),),
    metrics=("states:fleet_states",),
    alarms="states:alarms",
)
