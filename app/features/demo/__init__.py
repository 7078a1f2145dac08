"""Demo jobs and history, the demo company, and the echo target that they call."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    requires=(
        *("backfills", "calendars", "files", "heartbeats", "history", "imports", "notifications"),
        *("pauses", "templates", "triggers", "workflows"),
    ),
    routes=(
        Routes("api:router", under=("/api/v1/demo",)),
        Routes("echo_api:router", under=("/echo",)),
    ),
    # A target for jobs, which only returns what the caller sent.
    public_paths=("/echo",),
    commands=(Command("demo", "cli:demo", Heading.START),),
)
