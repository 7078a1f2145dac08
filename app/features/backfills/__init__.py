"""Backfills, which run past fire times, and the list of missed fire times."""

from app.feature import Command, Feature, Routes

FEATURE = Feature(
    requires=("executions",),
    routes=(
        Routes(
            "api:router", under=("/api/v1/jobs/*/backfill", "/api/v1/backfills", "/api/v1/missed")
        ),
    ),
    commands=(
        Command("job missed", "cli:missed"),
        Command("job backfill", "cli:app"),
    ),
)
