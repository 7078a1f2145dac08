"""Step-by-step replay and debugging of recorded runs."""

from app.feature import Command, Feature, Routes

FEATURE = Feature(
    requires=("executions", "files", "pipelines"),
    routes=(
        Routes(
            "api:router",
            under=(
                "/api/v1/executions/*/replay",
                "/api/v1/executions/*/replay.json",
                "/api/v1/executions/*/replay.html",
                "/api/v1/executions/*/compare",
                "/api/v1/replay",
            ),
        ),
    ),
    commands=(
        Command("run replay", "cli:app"),
        Command("run debug", "debug_cli:debug"),
    ),
    pages=("replay",),
)
