"""The outcomes of work, and repairs of what is outstanding."""

from app.feature import Command, Feature, Routes

FEATURE = Feature(
    requires=("executions", "workflows"),
    routes=(
        Routes("grid_api:router", under=("/api/v1/work/grid",)),
        Routes("api:router", under=("/api/v1/work", "/api/v1/executions/*/work")),
        Routes("repair_api:router", under=("/api/v1/repairs",)),
    ),
    commands=(
        Command("repair", "cli:repair"),
        Command("run repair", "cli:app"),
        Command("run outstanding", "cli:outstanding"),
    ),
    pages=("work",),
)
