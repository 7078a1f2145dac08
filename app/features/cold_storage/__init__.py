"""Cold storage, which moves old attempts, logs and results to a bucket or a folder."""

from app.feature import Command, Feature, Routes, Service

FEATURE = Feature(
    requires=("backups", "files", "logs"),
    setup="hooks:setup",
    routes=(Routes("api:router", under=("/api/v1/depots/-", "/api/v1/depots/*/-")),),
    commands=(Command("cluster cold-storage", "cli:app"),),
    services=(Service("cold-storage", "wiring:mover", on="every node"),),
)
