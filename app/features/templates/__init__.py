"""Job templates: the marketplace, installation and upgrades."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    requires=("jobs",),
    routes=(
        Routes("api:of_jobs", under=("/api/v1/jobs/*/template",)),
        Routes("api:router", under=("/api/v1/templates",)),
    ),
    commands=(Command("template", "cli:app", Heading.BUILD),),
    pages=("marketplace", "template", "upgrade"),
)
