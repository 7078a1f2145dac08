"""Secrets, and the external vaults that can hold them."""

from app.feature import Command, Feature, Routes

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
)
