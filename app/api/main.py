"""The REST application: routes, middleware, errors, the OpenAPI document. Starts nothing."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from fastapi import FastAPI
from starlette.convertors import Convertor, register_url_convertor
from starlette.requests import Request
from starlette.responses import Response

from app.api import bins
from app.api.aws.operations import ROUTES
from app.api.gauges import is_leader_node, read_gauges
from app.api.guard_policy import ApiPolicy, error_response
from app.api.indexed import IndexedRouter
from app.api.middleware.authenticate import Authenticate
from app.api.middleware.cors import CorsMiddleware
from app.api.middleware.familiar import HealthchecksMiddleware
from app.api.middleware.limit import AddressRateLimitMiddleware, CallerRateLimitMiddleware
from app.api.middleware.paths import JOB_NAME_SEPARATOR, PathMiddleware
from app.api.middleware.patience import TimeoutMiddleware
from app.api.middleware.refusals import AuditRefusalsMiddleware
from app.api.middleware.silence import SilenceMiddleware
from app.api.middleware.trace import RequestLogMiddleware
from app.api.middleware.warn import PolicyWarningsMiddleware
from app.api.openapi import openapi_document, served_document
from app.api.problems import answer, install_handlers
from app.api.routing import check
from app.limits.limits import Limits
from app.observe.backups import BackupMetrics
from app.observe.metrics import CONTENT_TYPE, Metrics
from app.observe.subscriptions import SubscriptionMetrics
from app.observe.targets import TargetMetrics
from app.regions.health import RegionMetrics
from app.request_guard import exposure
from app.request_guard.middleware import RequestGuard
from app.visible.services import Visible

if TYPE_CHECKING:
    from app.services import Services

VERSION: Final = "1.0.0"
DESCRIPTION: Final = """A distributed cron. Every answer under `/api/v1` is an envelope:
`{"success": true, "data": ..., "error": null}`, or with `success: false` an `error` whose `details`
name each field at fault and a hint. Times are RFC 3339 in UTC; `duration` is in nanoseconds, fields
ending in `_ms` are in milliseconds."""


class JobRef(Convertor[str]):
    """A job's id, or `namespace/name`, in a path."""

    regex = "[^/]+(?:/[^/]+)?"

    def convert(self, value: str) -> str:
        """The text as it was written."""
        return value.replace(JOB_NAME_SEPARATOR, "/")

    def to_string(self, value: str) -> str:
        """The text itself."""
        return value


register_url_convertor("jobref", JobRef())

# Routes name the convertor, so they are read after it is registered.
from app.api.routes import (  # noqa: E402
    accounts,
    answers,
    apply,
    apply_documents,
    assistant,
    assistant_questions,
    assistant_repairs,
    assistant_schedules,
    audit,
    auth,
    backfills,
    backups,
    balance,
    baselines,
    batch_forecast,
    bulk,
    calendar,
    calendars,
    callbacks,
    canaries,
    capacity,
    captures,
    chats,
    checks,
    cluster,
    comments,
    compliance,
    connections,
    costs,
    dead_letters,
    demo,
    depots,
    echo,
    events,
    executions,
    experiments,
    exports,
    findings,
    fleet,
    forecasts,
    groups,
    health,
    heartbeats,
    history,
    hooks,
    imports,
    incidents,
    job_edits,
    jobs,
    keys,
    kinds,
    login,
    models,
    moved_secrets,
    overview,
    owners,
    pauses,
    peers,
    phone,
    pings,
    plugins,
    policies,
    protocols,
    queries,
    recommendations,
    region_edits,
    region_peers,
    regions,
    replay,
    reports,
    repositories,
    resource_versions,
    resources,
    rooms,
    run_again,
    scalers,
    schedules,
    search,
    sent_events,
    shares,
    sql,
    statistics,
    subscriptions,
    targets,
    templates,
    timeline,
    vaults,
    versions,
    workers,
    workflow_plan,
    workflows,
)

# What stands under a job comes before the job itself, whose path takes `namespace/name`.
ROUTERS: Final = (
    health.router,
    apply.router,
    apply_documents.router,
    assistant.router,
    assistant_questions.router,
    assistant_repairs.router,
    assistant_schedules.router,
    executions.router,
    callbacks.router,
    replay.router,
    run_again.router,
    dead_letters.router,
    search.router,
    groups.router,
    versions.router,
    canaries.router,
    capacity.router,
    findings.router,
    comments.router,
    pauses.router,
    backfills.router,
    calendars.router,
    statistics.router,
    forecasts.job_router,
    recommendations.router,
    templates.of_jobs,
    jobs.router,
    job_edits.router,
    workflow_plan.router,
    workflows.router,
    forecasts.router,
    batch_forecast.router,
    models.router,
    scalers.router,
    schedules.router,
    overview.router,
    owners.router,
    timeline.router,
    calendar.router,
    balance.router,
    bulk.router,
    events.router,
    sent_events.router,
    sent_events.all_triggers,
    sent_events.of_triggers,
    subscriptions.router,
    repositories.router,
    backups.router,
    depots.router,
    experiments.router,
    plugins.router,
    repositories.hooks,
    cluster.router,
    fleet.router,
    regions.router,
    region_peers.router,
    region_edits.router,
    baselines.router,
    workers.router,
    sql.router,
    queries.router,
    templates.router,
    history.router,
    imports.router,
    exports.router,
    reports.router,
    costs.router,
    demo.router,
    echo.router,
    peers.router,
    auth.router,
    login.router,
    accounts.router,
    keys.router,
    audit.router,
    compliance.router,
    moved_secrets.router,
    connections.router,
    vaults.router,
    incidents.router,
    shares.router,
    targets.router,
    policies.router,
    captures.router,
    captures.test_request_router,
    *resource_versions.routers,
    *resources.routers,
    kinds.router,
    protocols.router,
    checks.router,
    heartbeats.router,
    pings.router,
    hooks.router,
    answers.router,
    chats.router,
    phone.router,
)


def create_app(services: Services) -> FastAPI:
    """The application over these services."""
    app = describe_app()
    app.state.visible = Visible(services)
    app.state.judging = asyncio.Lock()

    @app.get("/openapi.json", include_in_schema=False)
    def openapi() -> Response:
        return Response(served_document(), media_type="application/json")

    targets_shown = TargetMetrics(services.view, lambda: is_leader_node(services))
    subscriptions_shown = SubscriptionMetrics(
        services.view, services.clock, lambda: is_leader_node(services)
    )
    backups_shown = BackupMetrics(services.view, lambda: is_leader_node(services))
    regions_shown = RegionMetrics(
        services.view,
        services.regions.atlas,
        lambda: is_leader_node(services),
        lambda: services.regions.peer,
    )
    shown = (
        *(services.run_metrics, targets_shown, services.sources),
        *(subscriptions_shown, backups_shown, services.fleet, regions_shown),
        *(services.gathering.costs, services.tasks),
    )
    metrics = Metrics(lambda: read_gauges(services), *shown)
    prometheus = services.config.metrics.prometheus
    open_paths = phone.FILES.keys() | ({prometheus.path} if prometheus.public else set())
    if prometheus.enabled:

        @app.get(prometheus.path, include_in_schema=False)
        def scrape(request: Request) -> Response:
            if not prometheus.public:
                check(request, "execution:read", everywhere=True)
            return Response(metrics.render(), headers={"Content-Type": CONTENT_TYPE})

    guard_policy = ApiPolicy(services)

    @app.get(exposure.PATH, include_in_schema=False)
    async def report_exposure(local: bool = False) -> Response:
        return answer((await guard_policy.exposure(local=local))._asdict())

    app.router.routes.extend(rooms.ROUTES)
    app.router.routes.append(bins.ROUTE)
    if services.config.server.eventbridge:
        app.router.routes.extend(ROUTES)
    app.router.middleware_stack = IndexedRouter(app.router)
    http = services.config.server.http
    limits = Limits(services.config, services.clock.monotonic_us, services.lending)
    app.state.limits = limits
    # The last one is asked first.
    app.add_middleware(PathMiddleware, find_job=services.view.job)
    app.add_middleware(PolicyWarningsMiddleware)
    if limits.are_on:
        app.add_middleware(CallerRateLimitMiddleware, limits=limits)
    app.add_middleware(
        Authenticate,
        settings=services.config.auth,
        callers=services.callers,
        also_open=open_paths,
    )
    if limits.are_on:
        app.add_middleware(AddressRateLimitMiddleware, limits=limits, clock=services.clock)
    app.add_middleware(HealthchecksMiddleware)
    app.add_middleware(
        TimeoutMiddleware, read_us=http.read_timeout_us, write_us=http.write_timeout_us
    )
    app.add_middleware(RequestGuard, policy=guard_policy, render=error_response)
    app.add_middleware(CorsMiddleware, origins=http.cors_origins)
    app.add_middleware(AuditRefusalsMiddleware, note=services.attempts.note)
    app.add_middleware(RequestLogMiddleware, metrics=metrics, clock=services.clock)
    app.add_middleware(SilenceMiddleware, is_on=services.silence)
    return app


def describe_app() -> FastAPI:
    """The application without services: enough for its OpenAPI document."""
    app = FastAPI(
        title="Chronos",
        version=VERSION,
        description=DESCRIPTION,
        docs_url=None,
        redoc_url=None,
        openapi_url=None,
        redirect_slashes=False,
        # Not `include_router`: FastAPI would make each route anew, a tenth of a second at its first
        # use, and these need nothing added.
        routes=[route for router in ROUTERS for route in router.routes],
    )
    install_handlers(app)
    app.openapi = lambda: openapi_document(app)  # type: ignore[method-assign]  # FastAPI's documented hook
    return app
