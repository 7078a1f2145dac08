"""Costs of runs, prices and budgets."""

from app.feature import Command, Feature, Routes, Service

FEATURE = Feature(
    requires=("notifications",),
    routes=(Routes("api:router", under=("/api/v1/cost",)),),
    commands=(Command("insight cost", "cli:app"),),
    pages=("costs",),
    services=(Service("budgets", "wiring:budget_monitor"),),
    setup="wiring:setup",
)
