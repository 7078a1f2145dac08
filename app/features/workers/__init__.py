"""Remote workers, and targets that report the result of an attempt later."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    requires=("executions",),
    routes=(
        Routes(
            "callbacks_api:router",
            under=(
                "/api/v1/executions/*/complete",
                "/api/v1/executions/*/heartbeat",
                "/api/v1/executions/*/log",
            ),
        ),
        Routes("api:router", under=("/api/v1/workers",)),
    ),
    commands=(Command("worker", "cli:app", Heading.OPERATE),),
)
