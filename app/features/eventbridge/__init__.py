"""An API that is compatible with Amazon EventBridge Scheduler."""

from app.feature import Feature, Routes

FEATURE = Feature(
    routes=(
        Routes(
            "operations.operations:ROUTES",
            under=("/aws",),
            when=lambda config: bool(config.server.eventbridge),
        ),
    )
)
