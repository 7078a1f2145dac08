"""Dead letters (runs that failed permanently), and redrives that send them again."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    requires=("executions",),
    routes=(Routes("api:router", under=("/api/v1/dead-letters", "/api/v1/redrives")),),
    commands=(Command("dead-letter", "cli:app", Heading.OPERATE),),
    pages=("dead_letters",),
)
