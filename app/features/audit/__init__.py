"""The tamper-evident audit log, erasure of personal data, and legal holds."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    routes=(Routes("api:router", under=("/api/v1/audit",)),),
    commands=(
        Command("audit", "cli:app", Heading.GOVERN),
        Command("hold", "holds_cli:app", Heading.GOVERN),
    ),
    pages=("audit",),
)
