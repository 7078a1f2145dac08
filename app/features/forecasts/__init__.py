"""Forecasts of load, durations and failures, and the training of their models."""

from app.feature import Command, Feature, Routes, Service
from engine.core.extras import missing_extra

FEATURE = Feature(
    requires=("notifications",),
    routes=(
        Routes("api:job_router", under=("/api/v1/jobs/*/forecast", "/api/v1/jobs/*/risk")),
        Routes("api:router", under=("/api/v1/forecasts", "/api/v1/risks")),
        Routes("batch_api:router", under=("/api/v1/forecasts",)),
        Routes("accuracy_api:router", under=("/api/v1/forecasts", "/api/v1/jobs/*/accuracy")),
        Routes("models_api:router", under=("/api/v1/models",)),
    ),
    commands=(
        Command("insight forecast", "cli:forecast"),
        Command("insight accuracy", "accuracy_cli:accuracy"),
        Command("insight risk", "cli:risk"),
        Command("insight batch", "cli:batch"),
        Command("insight model", "cli:models"),
    ),
    pages=("forecasts",),
    services=(
        Service("forecaster", "wiring:forecaster"),
        Service(
            "trainer",
            "wiring:trainer",
            enabled=lambda config: config.analytics.enabled and missing_extra("analytics") is None,
        ),
    ),
)
