"""The Chronos SDK: pipelines, a typed client for the REST API, and jobs in a service's code."""

from typing import TYPE_CHECKING

from .errors import (
    ApiError,
    ChronosError,
    Conflict,
    Forbidden,
    IncompleteResult,
    Invalid,
    NoLeader,
    NotFound,
    PolicyViolation,
    TooMany,
    Unauthenticated,
    Unreachable,
    WaitTimeout,
)

if TYPE_CHECKING:
    from .client import AsyncClient, Client
    from .pipeline import Period, Pipeline
    from .run import Run, current_run
    from .service import Service
else:

    def __getattr__(name: str) -> object:
        """Import a public name on first use, so that programs that need little start faster."""
        modules = {"Run": "run", "current_run": "run", "Service": "service"}
        modules |= {"Period": "pipeline", "Pipeline": "pipeline"}
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        from importlib import import_module

        return getattr(import_module(f"{__name__}.{modules.get(name, 'client')}"), name)


__all__ = [
    "ApiError",
    "AsyncClient",
    "ChronosError",
    "Client",
    "Conflict",
    "Forbidden",
    "IncompleteResult",
    "Invalid",
    "NoLeader",
    "NotFound",
    "Period",
    "Pipeline",
    "PolicyViolation",
    "Run",
    "Service",
    "TooMany",
    "Unauthenticated",
    "Unreachable",
    "WaitTimeout",
    "current_run",
]
