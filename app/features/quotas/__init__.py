"""Usage of namespace quotas and semaphores."""

from app.feature import Command, Feature, Heading, Routes

FEATURE = Feature(
    routes=(Routes("api:router", under=("/api/v1/namespaces/-", "/api/v1/semaphores/-")),),
    commands=(
        Command("quota", "cli:quotas", Heading.GOVERN),
        Command("semaphore", "cli:semaphores", Heading.GOVERN),
    ),
    pages=("namespaces",),
)
