"""Pauses of jobs, and explanations of why a job did or did not run."""

from app.feature import Command, Feature, Routes

FEATURE = Feature(
    routes=(Routes("api:router", under=("/api/v1/pauses",)),),
    commands=(
        Command("job why", "cli:why"),
        Command("job pause", "cli:pause"),
        Command("job resume", "cli:resume"),
        Command("job pauses", "cli:pauses"),
    ),
)
