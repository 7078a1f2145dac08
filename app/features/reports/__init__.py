"""Reports over the history, as HTML, PDF or spreadsheets."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    requires=("files", "notifications", "sql"),
    routes=(
        Routes("api:router", under=("/api/v1/reports", "/api/v1/executions/*/report")),
        Routes("query_api:router", under=("/api/v1/sql/report",)),
    ),
    commands=(
        Command("report", "cli:app", Heading.UNDERSTAND),
        Command("report generate", "cli:export"),
    ),
    pages=("reports",),
    setup="wiring:setup",
)
