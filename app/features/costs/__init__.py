"""Costs of runs, prices and budgets."""

from app.feature import Command, Feature, Heading, Routes, Service

FEATURE = Feature(
    requires=("notifications",),
    routes=(Routes("api:router", under=("/api/v1/cost",)),),
    commands=(Command("cost", "cli:app", Heading.UNDERSTAND),),
    pages=("costs",),
    services=(Service("budgets", "wiring:budget_monitor"),),
)
