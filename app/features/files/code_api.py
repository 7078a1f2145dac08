"""Routes that upload, list, download and compare the code of jobs."""

from __future__ import annotations

from contextlib import ExitStack
from pathlib import Path
from typing import Annotated, Any, NamedTuple

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from app.api.deps import actor_of, confirm_read, node_of, services_of
from app.api.envelope import errors
from app.api.job_lookup import find_job
from app.api.problems import Refusal, Reply, answer, invalid, not_found
from app.api.routing import ApiRouter, check, needs
from app.features.executions.queries import catch_up
from app.features.files.code_changes import file_changes, package_changes, packages_of
from app.features.files.schemas import CodeChanges, JobCode, ReceivedContent
from app.features.files.transfers import (
    BINARY,
    DOWNLOAD,
    DOWNLOAD_HEADERS,
    PIECE_BODY,
    Digest,
    Offset,
    Size,
    download,
    fetch_content,
    receive_piece,
)
from engine.core import limits
from engine.files.code_archive import ARCHIVE_BYTES_MAX, LOCK, open_archive
from engine.files.store import Area, ContentId
from engine.model.jobs.code import code_document

router = ApiRouter(prefix="/api/v1", needs="job:read", tags=["jobs"])

Version = Annotated[
    int | None, Query(ge=1, description="The version. By default, the current one.")
]
_READ = [Depends(confirm_read)]


class _VersionCode(NamedTuple):
    """The code of a job's version, on this node."""

    version: int
    document: dict[str, Any]
    content: ContentId
    path: Path


async def _code_of(request: Request, ref: str, version: int | None) -> _VersionCode | None:
    """Return the code of a version, or None if that has none."""
    services = services_of(request)
    job = find_job(services, ref)
    document, namespace = job.spec.code and code_document(job.spec.code), job.namespace
    if version is not None and version != job.version:
        await catch_up(services)
        stored = await run_in_threadpool(services.queries.version, job.id, version)
        if stored is None:
            raise not_found("version", str(version), f"the job is at version {job.version}")
        document, namespace = stored["config"].get("code"), stored["config"]["namespace"]
    if not document:
        return None
    content = ContentId(Area.CODE, namespace, document["digest"])
    version = version or job.version
    path = await fetch_content(node_of(request), content, None, f"the code of version {version}")
    return _VersionCode(version, document, content, path)


async def _existing_code(request: Request, ref: str, version: int | None) -> _VersionCode:
    if code := await _code_of(request, ref, version):
        return code
    raise Refusal("NOT_FOUND", "the job has no code; write code: . in its document, and apply that")


@router.put("/code/{namespace}/{digest}", responses=errors(400, 409), openapi_extra=PIECE_BODY)
@needs("command:run")
async def upload_code(
    request: Request, namespace: str, digest: Digest, size: Size, offset: Offset = 0
) -> Reply[ReceivedContent]:
    """Upload a piece of packed code: a tar archive of regular files, without compression.

    Once one node has all pieces, a job of the namespace can name the hash as `code.digest`.
    """
    check(request, "command:run", namespace)
    if size > ARCHIVE_BYTES_MAX:
        raise invalid("size", limits.CODE_SIZE.reason, limits.CODE_SIZE.hint)
    content = ContentId(Area.CODE, namespace, digest)
    return answer(await receive_piece(request, content, str(actor_of(request)), offset, size))


@router.get("/jobs/{ref:jobref}/code", responses=errors(400, 404, 503), dependencies=_READ)
async def read_code(request: Request, ref: str, version: Version = None) -> Reply[JobCode]:
    """List the files and the locked packages of a job's code."""
    code = await _existing_code(request, ref, version)

    def describe() -> JobCode:
        with open_archive(code.path) as archive:
            members = (member for member in archive.members.values() if member.name != LOCK)
            return {
                "version": code.version,
                "digest": code.content.digest,
                "commit": code.document.get("commit"),
                "dirty": code.document.get("dirty", False),
                "files": [{"name": member.name, "size_bytes": member.size} for member in members],
                "packages": packages_of(archive),
            }

    return answer(await run_in_threadpool(describe))


@router.get(
    "/jobs/{ref:jobref}/code/download",
    response_class=Response,
    responses=DOWNLOAD | errors(400, 404, 503),
    dependencies=_READ,
)
async def download_code(
    request: Request,
    ref: str,
    version: Version = None,
    name: Annotated[str, Query(description="Only this file, instead of a tar archive.")] = "",
) -> Response:
    """Download a job's code, or one of its files."""
    code = await _existing_code(request, ref, version)
    return await code_response(request, code.content, code.path, name)


async def code_response(request: Request, content: ContentId, path: Path, name: str) -> Response:
    """Return the archive at `path` as a download, or only its file with this `name`."""
    if not name:
        return download(request, content, f"code-{content.digest[:12]}.tar")

    def read() -> bytes:
        with open_archive(path) as archive:
            if name not in archive.members:
                raise not_found("file", name, "list the code to see its files")
            return archive.read(name)

    headers = DOWNLOAD_HEADERS | {"Content-Disposition": "attachment"}
    return Response(await run_in_threadpool(read), media_type=BINARY, headers=headers)


@router.get("/jobs/{ref:jobref}/code/changes", responses=errors(400, 404, 503), dependencies=_READ)
async def read_code_changes(
    request: Request,
    ref: str,
    from_version: Annotated[int, Query(ge=1, description="The version to compare with.")],
    to_version: Version = None,
) -> Reply[CodeChanges]:
    """Compare the files and the packages of two versions of a job."""
    to_version = to_version or find_job(services_of(request), ref).version
    codes = [await _code_of(request, ref, version) for version in (from_version, to_version)]

    def compare() -> CodeChanges:
        with ExitStack() as stack:
            before, after = (
                code and stack.enter_context(open_archive(code.path)) for code in codes
            )
            return {
                "from_version": from_version,
                "to_version": to_version,
                "files": [*file_changes(before, after)],
                "packages": package_changes(before, after),
            }

    return answer(await run_in_threadpool(compare))
