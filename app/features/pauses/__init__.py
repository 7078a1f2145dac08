"""Pauses of jobs, and explanations of why a job did or did not run."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    routes=(Routes("api:router", under=("/api/v1/pauses",)),),
    commands=(
        Command("why", "cli:why", Heading.OPERATE),
        Command("pause", "cli:pause", Heading.OPERATE),
        Command("resume", "cli:resume", Heading.OPERATE),
        Command("pauses", "cli:pauses", Heading.OPERATE),
    ),
    pages=("pauses",),
)
