"""The webhook studio: request bins and test requests."""

import re

from app.feature import Command, Feature, Routes

FEATURE = Feature(
    routes=(
        Routes("api:router", under=("/api/v1/bins/*/-",)),
        Routes("api:test_request_router", under=("/api/v1/webhooks",)),
        Routes("internal_api:router", under=("/internal/captures",)),
        Routes("bins_api:ROUTE", under=("/in",)),
    ),
    # A request bin's URL contains its own secret, and peer nodes present their own token.
    public_paths=(re.compile(r"/in/.+"), "/internal/captures"),
    commands=(Command("event studio", "cli:app"),),
    lifespan="wiring:lifespan",
)
