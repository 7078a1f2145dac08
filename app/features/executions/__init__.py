"""Runs of jobs: listing, triggering, cancelling and rerunning them."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    routes=(
        Routes("api:router"),
        Routes(
            "rerun_api:router",
            under=(
                "/api/v1/jobs/*/executions/*/replay",
                "/api/v1/executions/*/replay",
                "/api/v1/executions/*/mark-done",
            ),
        ),
    ),
    commands=(Command("run", "cli:app", Heading.OPERATE),),
    pages=("again", "execution", "executions"),
)
