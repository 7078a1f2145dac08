"""Creating and joining a cluster: `chronos init`, `chronos join`, tokens and certificates."""

from __future__ import annotations

from typing import TYPE_CHECKING

from app.feature import Command, Feature, Routes, Service

if TYPE_CHECKING:
    from app.config.load import Config


def _is_generated(config: Config) -> bool:
    from app.config.generated import SETTINGS

    return (config.cluster.data_dir / SETTINGS).exists()


FEATURE = Feature(
    requires=("cluster", "cluster_settings", "workers"),
    routes=(
        Routes("api:router", under=("/api/v1/cluster/tokens",)),
        Routes("join_api:router", under=("/internal/join", "/ca.crt")),
        Routes("local_api:router", under=("/internal/local",)),
    ),
    # A join request is signed with its token, and the CA's certificate is public. A local request
    # is a file in the data directory.
    public_paths=("/internal/join", "/internal/local", "/ca.crt"),
    commands=(
        Command("cluster token", "cli:app"),
        Command("cluster join", "cli:join"),
        Command("cluster trust", "cli:trust"),
    ),
    services=(
        Service("certificate", "renewal:Renewal", "every node", _is_generated),
        Service("welcome", "welcome:Welcome", "every node", _is_generated, may_return=True),
    ),
    server_commands=("server_cli:init", "server_cli:join", "local_cli:password", "local_cli:token"),
)
