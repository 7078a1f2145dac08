"""Builds the ASGI application of the REST API from the routes that features declare."""

from __future__ import annotations

import asyncio
from typing import Final

from fastapi import FastAPI
from fastapi.routing import APIRoute
from starlette.requests import Request
from starlette.responses import Response

from app.api.gauges import read_gauges
from app.api.guard_policy import ApiPolicy, error_response
from app.api.limits.limits import Limits
from app.api.middleware.authenticate import Authenticate
from app.api.middleware.availability import AvailabilityMiddleware
from app.api.middleware.cors import CorsMiddleware
from app.api.middleware.healthchecks import HealthchecksMiddleware
from app.api.middleware.limit import AddressRateLimitMiddleware, CallerRateLimitMiddleware
from app.api.middleware.paths import PathMiddleware
from app.api.middleware.refusals import AuditRefusalsMiddleware
from app.api.middleware.silence import SilenceMiddleware
from app.api.middleware.timeouts import TimeoutMiddleware
from app.api.middleware.trace import RequestLogMiddleware
from app.api.middleware.warn import PolicyWarningsMiddleware
from app.api.openapi import openapi_document, served_document
from app.api.problems import answer, install_handlers
from app.api.router import FeatureRouter, flatten, precedence
from app.api.routing import check
from app.auth.scoped.services import ServiceScopes
from app.feature import features
from app.node.features import FeatureCollector
from app.node.metrics import CONTENT_TYPE, Metrics
from app.node.services import Services
from app.request_guard import exposure
from app.request_guard.middleware import RequestGuard

LARGE_REQUESTS_AT_ONCE: Final = 2
"""How many bodies above the usual limit a node holds in memory. Others wait at that size."""
VERSION: Final = "1.0.0"
DESCRIPTION: Final = """A distributed cron. Every response under `/api/v1` is an envelope:
`{"success": true, "data": ..., "error": null}`, and a failed request has `success: false` and an
`error` whose `details` list each invalid field with a hint. Times are RFC 3339 in UTC. `duration`
is in nanoseconds, and fields that end in `_ms` are in milliseconds."""


def create_app(services: Services) -> FastAPI:
    """Return the ASGI application that serves these services."""
    app = _empty_app()
    app.state.visible = ServiceScopes(services)
    app.state.judging = asyncio.Lock()
    app.state.large_requests = asyncio.Semaphore(LARGE_REQUESTS_AT_ONCE)

    @app.get("/openapi.json", include_in_schema=False)
    def openapi() -> Response:
        return Response(served_document(), media_type="application/json")

    collectors = (services.run_metrics, services.tasks, FeatureCollector(services.context))
    metrics = Metrics(lambda: read_gauges(services), *collectors)
    prometheus = services.config.metrics.prometheus
    open_paths = {
        path for feature in features() if not feature.is_builtin for path in feature.public_paths
    }
    if prometheus.public:
        open_paths.add(prometheus.path)
    if prometheus.enabled:

        @app.get(prometheus.path, include_in_schema=False)
        def scrape(request: Request) -> Response:
            if not prometheus.public:
                check(request, "execution:read", everywhere=True)
            return Response(metrics.render(), headers={"Content-Type": CONTENT_TYPE})

    guard_policy = ApiPolicy(services)

    @app.get(exposure.PATH, include_in_schema=False)
    async def report_exposure() -> Response:
        return answer(guard_policy.exposure()._asdict())

    declared = [
        (feature, routes)
        for feature in features()
        for routes in feature.routes
        if routes.when(services.config)
    ]
    app.state.router = app.router.middleware_stack = FeatureRouter(app.router, declared)
    http = services.config.server.http
    limits = Limits(services.config, services.clock.monotonic_us, services.token_borrower)
    app.state.limits = limits
    # The middleware that is added last handles a request first.
    app.add_middleware(PathMiddleware, find_job=services.view.job)
    app.add_middleware(PolicyWarningsMiddleware)
    if limits.are_on:
        app.add_middleware(CallerRateLimitMiddleware, limits=limits)
    app.add_middleware(
        Authenticate,
        settings=services.config.auth,
        callers=services.callers,
        also_open=open_paths,
        trusts=guard_policy.trusts,
    )
    if limits.are_on:
        app.add_middleware(AddressRateLimitMiddleware, limits=limits, clock=services.clock)
    app.add_middleware(HealthchecksMiddleware)
    app.add_middleware(
        TimeoutMiddleware, read_us=http.read_timeout_us, write_us=http.write_timeout_us
    )
    app.add_middleware(RequestGuard, policy=guard_policy, render=error_response)
    app.add_middleware(AvailabilityMiddleware, node=services.node, metrics_path=prometheus.path)
    app.add_middleware(CorsMiddleware, origins=http.cors_origins)
    app.add_middleware(AuditRefusalsMiddleware, note=services.attempts.note)
    app.add_middleware(RequestLogMiddleware, metrics=metrics, clock=services.clock)
    app.add_middleware(SilenceMiddleware, is_on=services.context.silence)
    return app


def describe_app() -> FastAPI:
    """Return an application with every API router but no services, for the OpenAPI document."""
    app = _empty_app()
    for feature in features():
        for routes in feature.routes:
            target = feature.resolve(routes.ref)
            app.routes.extend(route for route in flatten(target) if isinstance(route, APIRoute))
    app.routes.sort(key=precedence)
    return app


def _empty_app() -> FastAPI:
    app = FastAPI(
        title="Chronos",
        version=VERSION,
        description=DESCRIPTION,
        docs_url=None,
        redoc_url=None,
        openapi_url=None,
        redirect_slashes=False,
        # The node has its own traces, metrics and logs, which leave out secrets.
        telemetry={"tracing": False, "metrics": False, "logs": False, "auto_configure": False},
    )
    install_handlers(app)
    app.openapi = lambda: openapi_document(app)  # type: ignore[method-assign]  # FastAPI's documented hook
    return app
