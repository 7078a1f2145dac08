"""Commands that free disk space, and that delete imported history."""

from app.feature import Command, Feature, Routes

FEATURE = Feature(
    routes=(Routes("api:router", under=("/api/v1/retention",)),),
    commands=(Command("cluster history", "cli:app"),),
)
