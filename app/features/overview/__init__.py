"""The overview, timeline, heat map and live event stream of the whole cluster."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    requires=("executions",),
    routes=(
        Routes("api:router", under=("/api/v1/overview",)),
        Routes("timeline_api:router", under=("/api/v1/timeline",)),
        Routes("heatmap_api:router", under=("/api/v1/calendar",)),
        Routes("events_api:router", under=("/api/v1/events",)),
    ),
    commands=(
        Command("events", "events_cli:events", Heading.OPERATE, hidden=True),
        Command("timeline", "cli:timeline", Heading.OPERATE),
        Command("heatmap", "cli:calendar", Heading.OPERATE),
        Command("calendar", "cli:calendar", Heading.OPERATE, hidden=True),
    ),
    pages=("calendar", "live", "overview", "timeline"),
)
