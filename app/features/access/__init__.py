"""Logins, API keys, permission checks and the owners of resources."""

from app.feature import Command, Feature, Heading, Routes, Service

FEATURE = Feature(
    routes=(
        Routes("owners_api:router", under=("/api/v1/owners",)),
        Routes("api:router", under=("/api/v1/auth",)),
        Routes("login_api:router", under=("/auth",)),
        Routes("accounts_api:router", under=("/api/v1/auth", "/api/v1/users/*/-")),
        Routes("keys_api:router", under=("/api/v1/keys", "/api/v1/keys/*/-")),
    ),
    # The user is not logged in yet.
    public_paths=(
        "/api/v1/auth/login",
        "/auth/provider",
        "/auth/login",
        "/auth/callback",
        "/auth/session",
    ),
    commands=(
        Command("login", "login_cli:login", Heading.START),
        Command("logout", "login_cli:logout", Heading.START),
        Command("access", "cli:app", Heading.GOVERN),
        Command("access key", "keys_cli:app"),
        Command("access owner", "owners_cli:app"),
    ),
    pages=("people",),
    services=(
        Service("owners", "wiring:owner_monitor"),
        Service(
            "first-admin",
            "wiring:first_administrator",
            on="every node",
            enabled=lambda config: config.auth.type != "none" and not config.auth.keys,
            may_return=True,
        ),
    ),
)
