"""Comments, presence and shared editing."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    requires=("executions",),
    routes=(
        Routes("api:router", under=("/api/v1/comments",)),
        Routes("rooms_api:ROUTES", under=("/api/v1/rooms", "/internal/rooms")),
    ),
    commands=(Command("comment", "cli:app", Heading.OPERATE),),
)
