"""SQL queries over the history, and saved queries."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    requires=("advice", "costs", "files"),
    routes=(
        Routes("files_api:router", under=("/api/v1/sql/tables", "/api/v1/sql/queries")),
        Routes("chart_api:router", under=("/api/v1/sql/chart",)),
        Routes("api:router", under=("/api/v1/sql",)),
        Routes("saved_queries_api:router", under=("/api/v1/queries",)),
    ),
    commands=(
        Command("sql", "cli:sql", Heading.UNDERSTAND),
        Command("query", "cli:app", Heading.UNDERSTAND),
    ),
    pages=("sql",),
)
