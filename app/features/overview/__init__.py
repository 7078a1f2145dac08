"""The overview, timeline, heat map and live event stream of the whole cluster."""

from app.feature import Command, Feature, Routes

FEATURE = Feature(
    requires=("advice", "notifications"),
    routes=(
        Routes("api:router", under=("/api/v1/overview",)),
        Routes("notices_api:router", under=("/api/v1/notices",)),
        Routes("safeguards_api:router", under=("/api/v1/safeguards",)),
        Routes("timeline_api:router", under=("/api/v1/timeline",)),
        Routes("heatmap_api:router", under=("/api/v1/calendar",)),
        Routes("events_api:router", under=("/api/v1/events",)),
    ),
    commands=(
        Command("run timeline", "cli:timeline"),
        Command("run heatmap", "cli:calendar"),
    ),
    pages=("overview", "timeline"),
)
