"""Job templates: the marketplace, installation and upgrades."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    requires=("executions", "files", "jobs"),
    routes=(
        Routes("api:router", under=("/api/v1/templates",)),
        Routes("publish_api:router", under=("/api/v1/templates",)),
        Routes("upgrade_api:router", under=("/api/v1/jobs/*/template",)),
    ),
    setup="wiring:setup",
    commands=(Command("template", "cli:app", Heading.BUILD),),
    pages=("marketplace", "template"),
)
