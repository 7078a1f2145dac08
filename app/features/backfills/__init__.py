"""Backfills, which run past fire times, and the list of missed fire times."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    routes=(
        Routes(
            "api:router", under=("/api/v1/jobs/*/backfill", "/api/v1/backfills", "/api/v1/missed")
        ),
    ),
    commands=(
        Command("missed", "cli:missed", Heading.OPERATE),
        Command("backfill", "cli:app", Heading.OPERATE),
    ),
    pages=("catch_up",),
)
