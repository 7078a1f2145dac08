"""Comments, presence and shared editing."""

import re

from app.feature import Command, Feature, Routes

FEATURE = Feature(
    requires=("audit", "executions"),
    routes=(
        Routes("api:router", under=("/api/v1/comments",)),
        Routes("rooms_api:ROUTES", under=("/api/v1/rooms", "/internal/rooms")),
    ),
    # Peer nodes present their own token.
    public_paths=(re.compile(r"/internal/rooms/.*", re.DOTALL),),
    commands=(Command("job comment", "cli:app"),),
    lifespan="erasure:lifespan",
)
