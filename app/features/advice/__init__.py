"""Recommendations for schedules, retries and timeouts, and balancing of crowded start times."""

from app.feature import Command, Feature, Routes

FEATURE = Feature(
    requires=("canaries", "executions", "jobs", "notifications"),
    routes=(
        Routes("api:router", under=("/api/v1/jobs/*/recommendations",)),
        Routes("trial_api:router", under=("/api/v1/jobs/*/recommendations",)),
        Routes("ranking_api:router", under=("/api/v1/recommendations",)),
        Routes("balance_api:router", under=("/api/v1/balance",)),
        Routes("plan_api:router", under=("/api/v1/night",)),
    ),
    commands=(
        Command("insight recommend job", "cli:advice"),
        Command("insight recommend list", "cli:list_all"),
        Command("insight recommend try", "cli:trial"),
        Command("insight recommend plan", "plan_cli:plan"),
        Command("insight recommend balance", "cli:balance"),
    ),
    pages=("schedules",),
)
