"""Business calendars, which say when jobs must not run."""

from app.feature import Command, Feature, Routes

FEATURE = Feature(
    routes=(Routes("api:router", under=("/api/v1/calendars",)),),
    commands=(Command("config calendar", "cli:app"),),
    pages=("calendars",),
)
