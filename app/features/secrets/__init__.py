"""Secrets, and the external vaults that can hold them."""

from app.feature import Command, Feature, Routes, Service

FEATURE = Feature(
    routes=(
        Routes("api:router", under=("/api/v1/secrets/-",)),
        Routes("vaults_api:router", under=("/api/v1/vaults/-",)),
    ),
    commands=(
        Command("config secret", "cli:app"),
        Command("config vault", "vaults_cli:app"),
    ),
    pages=("secrets",),
    services=(
        Service(
            "stored-credentials",
            "stored_jobs:StoredJobSealer",
            when=lambda node: node.view.has_unsealed_jobs,
            may_return=True,
        ),
    ),
)
