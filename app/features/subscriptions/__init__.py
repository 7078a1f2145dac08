"""Event subscriptions, which deliver events to other programs."""

from app.feature import Command, Feature, Routes, Service

FEATURE = Feature(
    requires=("jobs",),
    routes=(Routes("api:router", under=("/api/v1/subscriptions/-", "/api/v1/subscriptions/*/-")),),
    commands=(Command("event subscription", "cli:app"),),
    pages=("subscriptions",),
    services=(Service("subscriptions", "wiring:subscription_manager"),),
    metrics=("metrics:collector",),
    alarms="metrics:alarms",
)
