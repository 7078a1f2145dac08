"""GitOps: syncing jobs and resources from Git repositories."""

import re

from app.feature import Command, Feature, Routes, Service, any_resource

FEATURE = Feature(
    requires=("costs", "notifications", "templates"),
    routes=(
        Routes("api:router", under=("/api/v1/repositories/-", "/api/v1/repositories/*/-")),
        Routes("api:hooks", under=("/hooks",)),
    ),
    # Push webhooks are signed.
    public_paths=(re.compile(r"/hooks/-/repositories/[^/]+"),),
    commands=(
        Command("config repository", "cli:app"),
        Command("job lock", "lock_cli:lock"),
    ),
    pages=("repositories",),
    services=(
        Service("git-sync", "wiring:controller", when=any_resource("repository")),
        Service("pull-requests", "wiring:pull_request_plans", when=any_resource("repository")),
    ),
    alarms="alarms:alarms",
)
