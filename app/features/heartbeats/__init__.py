"""Heartbeat monitors for jobs that run elsewhere, with a Healthchecks-compatible API."""

import re

from app.feature import Command, Feature, Routes

FEATURE = Feature(
    routes=(
        Routes(
            "healthchecks_api:router",
            under=("/api/v3/checks", "/api/v3/channels", "/api/v3/status"),
        ),
        Routes("api:router", under=("/api/v1/heartbeats",)),
        Routes("pings_api:router"),
    ),
    # A ping URL contains its own secret. `{key}` stands for it in the OpenAPI document.
    public_paths=("/api/v3/status", re.compile(r"/(?:ping/)?(?:[0-9A-Fa-f-]{36}|\{key\})(?:/.*)?")),
    commands=(
        Command("job heartbeat", "cli:watch"),
        Command("job exec", "cli:execute"),
    ),
)
