"""Business calendars, which say when jobs must not run."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    routes=(Routes("api:router", under=("/api/v1/calendars",)),),
    commands=(Command("calendars", "cli:app", Heading.BUILD),),
    pages=("calendars",),
)
