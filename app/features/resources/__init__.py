"""The generic routes and commands that every resource kind has."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    requires=("calendars", "jobs", "sql", "templates", "workflows"),
    routes=(
        Routes("apply_api:router", under=("/api/v1/apply",)),
        Routes("versions_api:routers", under=("/api/v1/*/-/versions", "/api/v1/*/-/rollback")),
        Routes("api:routers"),
        Routes("kinds_api:router", under=("/api/v1/kinds",)),
    ),
    commands=(
        Command("apply", "cli:apply", Heading.RESOURCES),
        Command("diff", "cli:diff", Heading.RESOURCES),
        Command("get", "cli:get", Heading.RESOURCES),
        Command("config export", "export_cli:export"),
        Command("edit", "edit_cli:edit", Heading.RESOURCES),
        Command("history", "versions_cli:history", Heading.RESOURCES),
        Command("rollback", "versions_cli:rollback", Heading.RESOURCES),
        Command("delete", "cli:delete", Heading.RESOURCES),
        Command("explain", "cli:explain", Heading.RESOURCES),
    ),
    pages=("resources",),
)
