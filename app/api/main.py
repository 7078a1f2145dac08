"""The REST application: routes, middleware, errors, the OpenAPI document. Starts nothing."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Final

from fastapi import FastAPI
from starlette.convertors import Convertor, register_url_convertor
from starlette.requests import Request
from starlette.responses import Response

from app.api.gauges import is_leader_node, read_gauges
from app.api.guard_policy import ApiPolicy, error_response
from app.api.limits.limits import Limits
from app.api.middleware.authenticate import Authenticate
from app.api.middleware.cors import CorsMiddleware
from app.api.middleware.healthchecks import HealthchecksMiddleware
from app.api.middleware.limit import AddressRateLimitMiddleware, CallerRateLimitMiddleware
from app.api.middleware.paths import JOB_NAME_SEPARATOR, PathMiddleware
from app.api.middleware.refusals import AuditRefusalsMiddleware
from app.api.middleware.silence import SilenceMiddleware
from app.api.middleware.timeouts import TimeoutMiddleware
from app.api.middleware.trace import RequestLogMiddleware
from app.api.middleware.warn import PolicyWarningsMiddleware
from app.api.openapi import openapi_document, served_document
from app.api.problems import answer, install_handlers
from app.api.route_index import IndexedRouter
from app.api.routing import check
from app.auth.scoped.services import Visible
from app.features.backups.metrics import BackupMetrics
from app.features.eventbridge.operations.operations import ROUTES
from app.features.regions.health import RegionMetrics
from app.features.subscriptions.metrics import SubscriptionMetrics
from app.features.targets.metrics import TargetMetrics
from app.features.webhook_studio import bins_api
from app.node.metrics import CONTENT_TYPE, Metrics
from app.request_guard import exposure
from app.request_guard.middleware import RequestGuard

if TYPE_CHECKING:
    from app.node.services import Services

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
from app.features.access import accounts_api, keys_api, login_api, owners_api
from app.features.access import api as auth
from app.features.advice import api as recommendations
from app.features.advice import balance_api
from app.features.anomalies import api as findings
from app.features.assistant import api as assistant
from app.features.assistant import questions_api, repairs_api, schedules_api
from app.features.audit import api as audit
from app.features.autoscaling import api as capacity
from app.features.autoscaling import scalers_api
from app.features.backfills import api as backfills
from app.features.backups import api as backups
from app.features.calendars import api as calendars
from app.features.canaries import api as canaries
from app.features.chaos import api as experiments
from app.features.chatops import api as chats
from app.features.cluster import api as cluster
from app.features.cluster import health_api, peers_api
from app.features.cold_storage import api as depots
from app.features.collaboration import api as comments
from app.features.collaboration import rooms_api
from app.features.compliance import api as compliance
from app.features.costs import api as costs
from app.features.dead_letters import api as dead_letters
from app.features.demo import api as demo
from app.features.demo import echo_api
from app.features.executions import api as executions
from app.features.executions import rerun_api
from app.features.fleet import api as fleet
from app.features.fleet import baselines_api
from app.features.forecasts import api as forecasts
from app.features.forecasts import batch_api, models_api
from app.features.gitops import api as repositories
from app.features.heartbeats import api as heartbeats
from app.features.heartbeats import healthchecks_api, pings_api
from app.features.imports import api as imports
from app.features.imports import exports_api, history_api
from app.features.jobs import api as jobs
from app.features.jobs import apply_api, bulk_api, edit_api, groups_api, statistics_api
from app.features.jobs import schedules_api as schedules
from app.features.jobs import versions_api as versions
from app.features.notifications import acknowledge_api, phone_api
from app.features.notifications import api as incidents
from app.features.overview import api as overview
from app.features.overview import events_api, heatmap_api, timeline_api
from app.features.pauses import api as pauses
from app.features.plugins import api as plugins
from app.features.policies import api as policies
from app.features.quotas import api as shares
from app.features.regions import api as regions
from app.features.regions import edits_api
from app.features.regions import peers_api as region_peers
from app.features.replay import api as replay
from app.features.reports import api as reports
from app.features.resources import api as resources
from app.features.resources import apply_api as apply_documents
from app.features.resources import kinds_api, versions_api
from app.features.search import api as search
from app.features.secrets import api as moved_secrets
from app.features.secrets import vaults_api
from app.features.sql import api as sql
from app.features.sql import saved_queries_api
from app.features.subscriptions import api as subscriptions
from app.features.targets import api as targets
from app.features.targets import connections_api, protocols_api
from app.features.templates import api as templates
from app.features.triggers import api as sent_events
from app.features.triggers import webhook_api
from app.features.webhook_studio import api as captures
from app.features.workers import api as workers
from app.features.workers import callbacks_api
from app.features.workflows import api as workflows
from app.features.workflows import plan_api

# What stands under a job comes before the job itself, whose path takes `namespace/name`.
ROUTERS: Final = (
    health_api.router,
    apply_api.router,
    apply_documents.router,
    assistant.router,
    questions_api.router,
    repairs_api.router,
    schedules_api.router,
    executions.router,
    callbacks_api.router,
    replay.router,
    rerun_api.router,
    dead_letters.router,
    search.router,
    groups_api.router,
    versions.router,
    canaries.router,
    capacity.router,
    findings.router,
    comments.router,
    pauses.router,
    backfills.router,
    calendars.router,
    statistics_api.router,
    forecasts.job_router,
    recommendations.router,
    templates.of_jobs,
    jobs.router,
    edit_api.router,
    plan_api.router,
    workflows.router,
    forecasts.router,
    batch_api.router,
    models_api.router,
    scalers_api.router,
    schedules.router,
    overview.router,
    owners_api.router,
    timeline_api.router,
    heatmap_api.router,
    balance_api.router,
    bulk_api.router,
    events_api.router,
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
    edits_api.router,
    baselines_api.router,
    workers.router,
    sql.router,
    saved_queries_api.router,
    templates.router,
    history_api.router,
    imports.router,
    exports_api.router,
    reports.router,
    costs.router,
    demo.router,
    echo_api.router,
    peers_api.router,
    auth.router,
    login_api.router,
    accounts_api.router,
    keys_api.router,
    audit.router,
    compliance.router,
    moved_secrets.router,
    connections_api.router,
    vaults_api.router,
    incidents.router,
    shares.router,
    targets.router,
    policies.router,
    captures.router,
    captures.test_request_router,
    *versions_api.routers,
    *resources.routers,
    kinds_api.router,
    protocols_api.router,
    healthchecks_api.router,
    heartbeats.router,
    pings_api.router,
    webhook_api.router,
    acknowledge_api.router,
    chats.router,
    phone_api.router,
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
    open_paths = phone_api.FILES.keys() | ({prometheus.path} if prometheus.public else set())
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

    app.router.routes.extend(rooms_api.ROUTES)
    app.router.routes.append(bins_api.ROUTE)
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
