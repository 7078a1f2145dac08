"""Secrets, and the external vaults that can hold them."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    routes=(
        Routes("api:router", under=("/api/v1/secrets/-",)),
        Routes("vaults_api:router", under=("/api/v1/vaults/-",)),
    ),
    commands=(
        Command("secret", "cli:app", Heading.BUILD),
        Command("vault", "vaults_cli:app", Heading.BUILD),
    ),
    pages=("secrets",),
)
