"""Workflows: jobs that consist of a graph of steps."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    requires=("executions", "jobs"),
    routes=(
        Routes("plan_api:router", under=("/api/v1/workflows",)),
        Routes("api:router", under=("/api/v1/workflows",)),
        Routes("resume_api:router", under=("/api/v1/workflows",)),
    ),
    commands=(Command("workflow", "cli:app", Heading.OPERATE),),
    pages=("workflow",),
)
