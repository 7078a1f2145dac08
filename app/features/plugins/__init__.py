"""WebAssembly plugins that validate jobs and transform requests and responses."""

from app.feature import Command, Feature, Routes, Service

FEATURE = Feature(
    routes=(
        Routes("api:router", under=("/api/v1/plugins/-",)),
        Routes("internal_api:router", under=("/internal/plugins",)),
    ),
    # Peer nodes present their own token.
    public_paths=("/internal/plugins", "/internal/plugins/modules"),
    commands=(Command("config plugin", "cli:app"),),
    services=(Service("plugin-modules", "wiring:module_distributor", on="every node"),),
    metrics=("wiring:collector",),
    setup="wiring:setup",
)
