"""Online backups, and restoring a cluster from them."""

from app.feature import Command, Feature, Routes, Service, any_resource

FEATURE = Feature(
    requires=("files", "logs", "plugins"),
    setup="hooks:setup",
    routes=(
        Routes("api:router", under=("/api/v1/backups/-", "/api/v1/backups/*/-")),
        Routes("location_check:router", under=("/internal/backup-location",)),
    ),
    public_paths=("/internal/backup-location",),  # peers present their own token
    commands=(Command("cluster backup", "cli:app"),),
    server_commands=("server_cli:backup", "server_cli:restore"),
    pages=("backups",),
    services=(Service("backups", "wiring:backup_writer", when=any_resource("backup")),),
    metrics=("metrics:collector",),
    alarms="metrics:alarms",
)
