"""The route that reports when nothing is backed up, or nobody is notified of failures."""

from __future__ import annotations

from collections.abc import Iterator

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import actor_of, node_of, node_services, services_of
from app.api.problems import Reply, fetched
from app.api.routing import ApiRouter
from app.features.notifications.routing import Router
from app.features.notifications.rules import rules_of
from app.features.overview.schemas import MissingSafeguard, MissingSafeguards
from engine.core.ids import Instant
from engine.guard.caller import access_of
from engine.guard.need import Need
from engine.model.demo import is_demo_job
from engine.model.incident import AlertKind
from engine.model.jobs.job import Job
from engine.state.view import View

router = ApiRouter(prefix="/api/v1", needs="job:read", tags=["overview"])


@router.get("/safeguards")
async def list_missing_safeguards(request: Request) -> Reply[MissingSafeguards]:
    """List what is not set up although a job is enabled: backups, and notifications of failures.

    The demo's jobs do not count. Only administrators of the cluster are told about backups.
    """
    services, actor = services_of(request), actor_of(request)
    visible, cluster = services.view, node_services(request).view
    missing: list[MissingSafeguard] = []
    if await run_in_threadpool(lambda: any(_enabled_jobs(visible))):
        is_admin = access_of(actor).permits(Need("admin:cluster"), actor)
        restored_us = node_of(request).replication.raft.membership.restored_us
        if is_admin and (problem := _backup_problem(cluster, restored_us)):
            missing.append(
                {"kind": "backup", "message": problem, "manual": "operations/backup-and-restore"}
            )
        if not await run_in_threadpool(_is_any_reported, visible, cluster, services.clock.now_us()):
            missing.append(
                {
                    "kind": "notification",
                    "message": "Nobody is notified when a job fails",
                    "manual": "monitoring/alerts",
                }
            )
    return fetched(request, {"missing": missing})


def _enabled_jobs(view: View) -> Iterator[Job]:
    return (job for job in view.jobs() if job.enabled and not is_demo_job(job))


def _backup_problem(cluster: View, restored_us: Instant) -> str:
    """Return why nothing is backed up, or "". A backup that stops working raises an alarm."""
    problem = "Nothing is backed up"
    for backup in cluster.resources("backup"):
        if not backup.body.get("enabled", True):
            continue
        progress = cluster.backup_progress(backup.name)
        is_inherited = progress.through_us < restored_us
        if is_inherited and backup.updated_us < restored_us:
            reason = "has not been taken over since the restore"
        elif progress.is_location_wrong:
            reason = "cannot use its location"
        elif is_inherited or not progress.point:
            reason = "has not succeeded yet"
        else:
            return ""
        problem = f"Nothing is backed up: the backup {backup.name} {reason}"
    return problem


def _is_any_reported(visible: View, cluster: View, now_us: Instant) -> bool:
    """Return whether the failure of any job that the caller can see would reach a channel."""
    if not cluster.resources("channel"):
        return False
    alerts = Router(cluster, rules_of(cluster), now_us)
    return any(any(alerts.routes(job, AlertKind.FAILED)) for job in _enabled_jobs(visible))
