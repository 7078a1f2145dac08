"""An API that is compatible with Amazon EventBridge Scheduler."""

import re

from app.feature import Feature, Routes

FEATURE = Feature(
    routes=(
        Routes(
            "operations.operations:ROUTES",
            under=("/aws",),
            when=lambda config: bool(config.server.eventbridge),
        ),
    ),
    # AWS requests are signed.
    public_paths=(re.compile(r"/aws/.+"),),
)
