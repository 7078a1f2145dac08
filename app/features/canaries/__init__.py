"""Canaries, which try a new version of a job on a share of its runs."""

from app.feature import Command, Feature, Routes, Service

FEATURE = Feature(
    requires=("jobs", "notifications"),
    routes=(Routes("api:router", under=("/api/v1/jobs/*/canary",)),),
    commands=(Command("job canary", "cli:app"),),
    services=(Service("canaries", "wiring:controller"),),
)
