"""Policies for jobs and runs, and exceptions to them."""

from app.feature import Command, Feature, Routes

FEATURE = Feature(
    routes=(Routes("api:router", under=("/api/v1/policies/-", "/api/v1/exceptions/*/-")),),
    commands=(
        Command("access policy", "cli:app"),
        Command("access exception", "cli:exceptions"),
    ),
    pages=("policies",),
)
