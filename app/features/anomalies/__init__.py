"""Detection of anomalies in the runs of jobs."""

from app.feature import Command, Feature, Routes, Service
from engine.core.extras import missing_extra

FEATURE = Feature(
    routes=(
        Routes("api:router", under=("/api/v1/findings", "/api/v1/jobs/*/anomalies")),
        Routes("internal_api:router", under=("/internal/anomalies",)),
    ),
    public_paths=("/internal/anomalies",),
    commands=(Command("insight anomaly", "cli:app"),),
    pages=("anomalies",),
    services=(
        Service(
            "analyst",
            "wiring:anomaly_monitor",
            enabled=lambda config: config.analytics.enabled and missing_extra("analytics") is None,
        ),
    ),
)
