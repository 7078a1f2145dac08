"""Dead letters (runs that failed permanently), and redrives that send them again."""

from app.feature import Command, Feature, Routes

FEATURE = Feature(
    requires=("executions",),
    routes=(Routes("api:router", under=("/api/v1/dead-letters", "/api/v1/redrives")),),
    commands=(Command("run dead-letter", "cli:app"),),
)
