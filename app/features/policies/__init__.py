"""Policies for jobs and runs, and exceptions to them."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    routes=(Routes("api:router", under=("/api/v1/policies/-", "/api/v1/exceptions/*/-")),),
    commands=(
        Command("policy", "cli:app", Heading.GOVERN),
        Command("exception", "cli:exceptions", Heading.GOVERN),
    ),
    pages=("policies",),
)
