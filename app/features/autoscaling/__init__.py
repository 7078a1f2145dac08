"""Capacity planning, and autoscalers for workers."""

from app.feature import Command, Feature, Routes, Service, any_resource

FEATURE = Feature(
    requires=("forecasts",),
    routes=(
        Routes("api:router", under=("/api/v1/capacity",)),
        Routes("scalers_api:router", under=("/api/v1/scalers/-", "/api/v1/scalers/*/-")),
        Routes("internal_api:router", under=("/internal/scalers",)),
    ),
    # Peer nodes present their own token.
    public_paths=("/internal/scalers",),
    commands=(
        Command("cluster autoscaler", "cli:scalers"),
        Command("insight capacity", "cli:app"),
    ),
    pages=("capacity",),
    services=(Service("autoscalers", "wiring:applier", when=any_resource("scaler")),),
    lifespan="lifespan:serve_keda",
)
