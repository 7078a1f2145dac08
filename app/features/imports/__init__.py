"""Import of jobs and history from other schedulers, and export of jobs to them."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    routes=(
        Routes("history_api:router", under=("/api/v1/history",)),
        Routes("api:router", under=("/api/v1/imports",)),
        Routes("adoption.api:router", under=("/api/v1/adoptions",)),
        Routes("exports_api:router", under=("/api/v1/exports",)),
    ),
    commands=(
        Command("import", "cli:app", Heading.START),
        Command("cron", "adoption.cli:app", Heading.START),
    ),
    pages=("import_wizard", "import_history"),
    alarms="alarms:alarms",
)
