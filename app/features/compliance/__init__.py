"""Compliance reports, which check the cluster against frameworks of controls."""

from app.feature import Command, Feature, Routes

FEATURE = Feature(
    requires=("assistant", "audit", "backups", "notifications", "reports", "tracing"),
    routes=(Routes("api:router", under=("/api/v1/compliance",)),),
    commands=(Command("access compliance", "cli:compliance"),),
)
