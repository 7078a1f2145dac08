"""Usage of namespace quotas and semaphores."""

from app.feature import Command, Feature, Routes

FEATURE = Feature(
    routes=(Routes("api:router", under=("/api/v1/namespaces/-", "/api/v1/semaphores/-")),),
    commands=(
        Command("access quota", "cli:quotas"),
        Command("config semaphore", "cli:semaphores"),
    ),
    pages=("namespaces",),
)
