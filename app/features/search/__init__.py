"""Search across jobs, runs, templates, console pages and the manual."""

from app.feature import Command, Feature, Heading, Routes, Service, Settings, is_set

FEATURE = Feature(
    requires=("templates",),
    settings=(Settings("search", "settings:SearchSettings"),),
    routes=(Routes("api:router", under=("/api/v1/search", "/api/v1/manual")),),
    commands=(
        Command("search", "cli:search", Heading.START),
        Command("docs", "cli:manual", Heading.START),
    ),
    pages=("manual",),
    services=(
        Service(
            "search-embeddings",
            "wiring:embedding_task",
            on="every node",
            enabled=is_set("search.model"),
        ),
    ),
)
