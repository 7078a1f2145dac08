"""Routes that show the status of backups, start one, and take over its location."""

from __future__ import annotations

import os
from typing import Annotated

from fastapi import Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import Key, actor_of, node_of, node_services, services_of
from app.api.envelope import errors
from app.api.problems import Refusal, Reply, answer, fetched
from app.api.resources import find_resource
from app.api.status import StatusRouter, each
from app.config.sections import ClusterSettings
from app.features.backups.locations import device_of
from app.features.backups.metrics import backup_error
from app.features.backups.recovery_key import PUBLIC_KEY, RecoveryKey, public_key_of
from app.features.backups.schemas import BackupFolders, BackupStates, BackupStatus, NewRecoveryKey
from app.features.backups.take_over import take_over
from app.features.backups.writes import BackupWrites
from app.node.services import Services
from engine.core.clock import rfc3339
from engine.core.ids import new_request_id
from engine.model.kinds import KINDS
from engine.model.resource import BACKUP, Resource

router = StatusRouter(BACKUP, needs="admin:cluster")


@router.get("/-/folders")
async def list_backup_folders(request: Request) -> Reply[BackupFolders]:
    """List the directories in which this node may store backups and cold storage."""
    return fetched(request, await run_in_threadpool(_folders, services_of(request).config.cluster))


def _folders(settings: ClusterSettings) -> BackupFolders:
    folders = [os.path.realpath(folder) for folder in settings.backup_folders]
    data_disk = device_of(os.path.realpath(settings.data_dir))
    return {
        "folders": folders,
        "on_data_disk": [folder for folder in folders if device_of(folder) == data_disk],
    }


@router.post(
    "/{ref:jobref}/-/run",
    status_code=202,
    responses=errors(400, 404),
)
async def run_backup(request: Request, ref: str, key: Key) -> Reply[BackupStatus]:
    """Back up the cluster state now, and verify the copy."""
    services = services_of(request)
    backup = find_resource(services, KINDS[BACKUP], ref)
    write_service = node_services(request).gate
    await write_service.writer(BackupWrites).request_backup(
        backup.name, actor=actor_of(request), request_id=key
    )
    return answer(_status_document(services, backup), 202)


@router.post("/{ref:jobref}/-/take-over", responses=errors(400, 404, 409, 503))
async def take_over_backup(request: Request, ref: str, key: Key) -> Reply[BackupStatus]:
    """Make this cluster the owner of the location. Its former owner stops writing to it."""
    resource = find_resource(services_of(request), KINDS[BACKUP], ref)
    await take_over(node_of(request), resource, actor_of(request), key)
    return answer(_status_document(services_of(request), resource))


@router.post("/{ref:jobref}/-/recovery-key", status_code=201, responses=errors(400, 404, 409))
async def create_recovery_key(
    request: Request,
    ref: str,
    replace: Annotated[bool, Query(description="Replace the key that the backup has.")] = False,
) -> Reply[NewRecoveryKey]:
    """Create the key with which a restore decrypts the backup's secrets. It is shown only once."""
    backup = find_resource(services_of(request), KINDS[BACKUP], ref)
    if public_key_of(backup) and not replace:
        hint = f"if it is lost, run chronosctl cluster backup recovery-key {backup.name} --replace"
        raise Refusal("CONFLICT", f"the backup {backup.name} has a recovery key; {hint}")
    key = RecoveryKey.generate()
    # A repeated request makes another key, so it must not pass for the first one.
    await node_services(request).gate.resources.save_internal_data(
        backup,
        backup.own | {PUBLIC_KEY: key.public},
        actor=actor_of(request),
        request_id=new_request_id(),
        comment="created a recovery key",
    )
    return answer({"backup": backup.name, "recovery_key": key.text}, 201)


def _status_document(services: Services, backup: Resource) -> BackupStatus:
    active_s = 0 if services.context.is_standby() else services.node.uptime_s()
    archived = services.view.backup_progress(backup.name)
    if not backup.body.get("enabled", True):
        state, error = "off", archived.fault
    elif error := backup_error(services.view, backup, services.clock.now_us(), active_s):
        state = "failing"
    else:
        state = "kept" if archived.point else "new"
    return {
        "backup": backup.name,
        "state": state,
        "since": rfc3339(archived.since_us or None),
        "through": rfc3339(archived.through_us or None),
        "checked_at": rfc3339(archived.checked_us or None),
        "size_bytes": archived.size,
        "has_recovery_key": bool(public_key_of(backup)),
        "error": error,
    }


router.add_status_list(BackupStates, each(_status_document))
router.add_status(BackupStatus, each(_status_document))
