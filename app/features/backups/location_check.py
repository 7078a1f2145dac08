"""Has every node check a backup's directory or bucket when the backup is saved.

Problems are warnings, because a user may save the backup first and prepare the nodes afterwards.
"""

from __future__ import annotations

import asyncio
import os
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

import httpx
import msgspec
from starlette.requests import Request
from starlette.responses import Response

from app.api.deps import node_of
from app.api.internal import internal_router, read_message
from app.api.problems import answer
from app.features.backups.folder_access import SAME_UID, access_problem
from app.features.backups.locations import LocationResolver
from app.features.backups.messages import BackupFile, StorageLocation
from app.node.context import NodeContext
from app.node.leader_calls import call_node
from app.node.worker_process import WorkerProcess
from app.writes.policies import add_warning
from engine.core.errors import ChronosError
from engine.model.kinds import ValidatedResource
from engine.model.kinds.storage_location import Placed
from engine.model.resource import CONNECTION

router = internal_router()

PATH: Final = "/internal/backup-location"
TIMEOUT_S: Final = 3.0
"""How long a node waits for the directory, which may be on a server that is down."""
BUCKET_TIMEOUT_S: Final = 10.0
"""How long a node waits for a bucket, including the start of the subprocess that lists it."""
PEER_MARGIN_S: Final = 2.0
CHECK_BUCKET: Final = "app.features.backups.bucket_check:check_bucket"


class CheckRequest(msgspec.Struct, frozen=True):
    """A directory, or a bucket and its connection, whose credentials each node opens itself."""

    path: str
    connection: str = ""

    @property
    def timeout_s(self) -> float:
        return BUCKET_TIMEOUT_S if self.connection else TIMEOUT_S


class CheckResult(msgspec.Struct, frozen=True):
    """Why a node cannot use a location, or else the UID with which it would write a directory."""

    problem: str = ""
    uid: int | None = None


async def warn_about_location(
    node: NodeContext, backup: ValidatedResource, saved: Sequence[ValidatedResource]
) -> None:
    """Add a warning to the response for each node on which a backup would fail.

    A connection that is being `saved` too cannot be opened yet, so its bucket is not checked.
    """
    location = CheckRequest(backup.body["place"], backup.body.get("connection", ""))
    pending = {f"{each.namespace}/{each.name}" for each in saved if each.kind == CONNECTION}
    if location.connection in pending or not backup.body.get("enabled", True):
        return
    checks = {node.id: _check_here(node, location)} | {
        peer.node: _check_on_peer(node, peer.node, url, location)
        for peer, url in node.peers.members()
    }
    results = dict(zip(checks, await asyncio.gather(*checks.values()), strict=True))
    for problem in _problems(results):
        add_warning(backup.kind, ("", backup.name), "place", f"backup {backup.name}: {problem}")


def _problems(results: Mapping[str, CheckResult]) -> Iterator[str]:
    """Yield the nodes' own problems, and whether one could not read the files of another.

    >>> list(_problems({"n1": CheckResult(uid=998), "n2": CheckResult(uid=998)}))
    []
    """
    yield from (result.problem for result in results.values() if result.problem)
    uids = {name: result.uid for name, result in results.items() if result.uid is not None}
    if len(set(uids.values())) > 1:
        users = ", ".join(f"{name} runs as UID {uid}" for name, uid in sorted(uids.items()))
        yield f"{users}, so a new leader cannot read the files in a shared directory; {SAME_UID}"


async def _check_here(node: NodeContext, location: CheckRequest) -> CheckResult:
    check = _check_bucket if location.connection else _check_directory
    return await check(node, location)


async def _resolve(node: NodeContext, location: CheckRequest) -> StorageLocation:
    resolver = LocationResolver(node.id, node.egress, node.config.cluster.backup_folders)
    spec = Placed.model_construct(place=location.path, connection=location.connection)
    return await resolver.find(spec)


async def _check_bucket(node: NodeContext, location: CheckRequest) -> CheckResult:
    """List a bucket in a subprocess, because the S3 client is large and cannot be interrupted."""
    try:
        async with asyncio.timeout(location.timeout_s):
            await node.gate.proposer.barrier()  # the connection may have been saved a moment ago
            resolved = await _resolve(node, location)
            with tempfile.TemporaryDirectory(prefix="chronos-bucket-") as folder:
                async with WorkerProcess(CHECK_BUCKET, BackupFile, Path(folder), nice=0) as worker:
                    await anext(worker.request(resolved), None)
    except (ChronosError, OSError) as error:  # including a timeout
        problem = str(error) or f"it does not respond; check the connection {location.connection}"
        return CheckResult(f"{node.id} cannot use {location.path}: {problem}")
    return CheckResult()


async def _check_directory(node: NodeContext, location: CheckRequest) -> CheckResult:
    try:
        async with asyncio.timeout(location.timeout_s):
            resolved = await _resolve(node, location)
            problem = await asyncio.to_thread(access_problem, resolved.path)
    except ChronosError as error:
        return CheckResult(str(error))
    except OSError as error:  # including a timeout
        problem = f"{str(error) or 'it does not respond'}; check its mount"
    if problem:
        return CheckResult(f"{node.id} cannot use {location.path}: {problem}")
    return CheckResult(uid=os.geteuid())


async def _check_on_peer(
    node: NodeContext, name: str, url: str, location: CheckRequest
) -> CheckResult:
    body, within_s = msgspec.to_builtins(location), location.timeout_s + PEER_MARGIN_S
    try:
        result = await call_node(url, node.peer_tokens, "POST", PATH, body, within_s=within_s)
    except httpx.HTTPError:
        return CheckResult(f"{name} did not check the place; save the backup again when it is up")
    return msgspec.convert(result, CheckResult)


@router.post("/backup-location")
async def check_location(request: Request) -> Response:
    """Check whether this node could keep a backup in a directory or bucket."""
    location = await read_message(request, CheckRequest, "body", "send the location's path")
    return answer(msgspec.to_builtins(await _check_here(node_of(request), location)))
