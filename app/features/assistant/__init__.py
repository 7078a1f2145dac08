"""The assistant, which turns natural language into jobs, queries and fixes."""

from app.feature import Command, Feature, Heading, Routes, Settings

FEATURE = Feature(
    requires=("jobs", "notifications", "sql"),
    settings=(Settings("assistant", "settings:AssistantSettings"),),
    routes=(
        Routes("api:router", under=("/api/v1/assistant",)),
        Routes("questions_api:router", under=("/api/v1/assistant",)),
        Routes("repairs_api:router", under=("/api/v1/assistant",)),
        Routes("schedules_api:router", under=("/api/v1/assistant",)),
    ),
    commands=(
        Command("ask", "cli:ask", Heading.BUILD),
        Command("insight recommend schedule", "cli:suggest"),
        Command("job add", "add_cli:add"),
        Command("job troubleshoot", "cli:troubleshoot"),
    ),
)
