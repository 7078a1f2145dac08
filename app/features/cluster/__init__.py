"""Cluster status, health checks and leadership transfer."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    requires=("pauses",),
    routes=(Routes("health_api:router"), Routes("api:router"), Routes("internal_api:router")),
    commands=(Command("cluster", "cli:app", Heading.OPERATE),),
    pages=("cluster",),
)
