"""Forecasts of load, durations and failures, and the training of their models."""

from app.feature import Command, Feature, Heading, Routes, Service
from engine.core.extras import missing_extra

FEATURE = Feature(
    requires=("notifications",),
    routes=(
        Routes("api:job_router", under=("/api/v1/jobs/*/forecast", "/api/v1/jobs/*/risk")),
        Routes("api:router", under=("/api/v1/forecasts", "/api/v1/risks")),
        Routes("batch_api:router", under=("/api/v1/forecasts",)),
        Routes("models_api:router", under=("/api/v1/models",)),
    ),
    commands=(
        Command("forecast", "cli:forecast", Heading.UNDERSTAND),
        Command("risk", "cli:risk", Heading.UNDERSTAND),
        Command("batch", "cli:batch", Heading.UNDERSTAND),
        Command("model", "cli:models", Heading.UNDERSTAND),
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
