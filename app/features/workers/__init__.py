"""Remote workers, and targets that report the result of an attempt later."""

import re

from app.feature import Command, Feature, Routes

FEATURE = Feature(
    requires=("executions", "imports", "logs"),
    routes=(
        Routes(
            "callbacks_api:router",
            under=(
                "/api/v1/executions/*/complete",
                "/api/v1/executions/*/heartbeat",
                "/api/v1/executions/*/log",
            ),
        ),
        Routes("api:router", under=("/api/v1/workers",)),
        Routes("clones:router", under=("/internal/worker-connected",)),
    ),
    # Reports on an attempt present the token that was issued with it, and nodes their own.
    public_paths=(
        re.compile(r"/api/v1/executions/[^/]+/(?:complete|heartbeat|log)"),
        "/internal/worker-connected",
    ),
    commands=(Command("cluster worker", "cli:app"),),
    setup="wiring:setup",
    server_commands=("agent_cli:worker",),
)
