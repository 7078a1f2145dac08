"""The routes by which a worker fetches what its attempts need, and uploads what they leave."""

from __future__ import annotations

from collections import OrderedDict
from typing import Annotated, Final

from fastapi import Query
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import read_model
from app.api.deps import actor_of, node_of
from app.api.envelope import errors, json_body
from app.api.problems import Refusal, Reply, answer, invalid
from app.api.routing import ApiRouter, check
from app.features.files.node_files import NodeFiles, TooFewCopies
from app.features.files.schemas import ContentCopies, ReceivedContent, UploadedContent
from app.features.files.transfers import (
    DOWNLOAD,
    PIECE_BODY,
    Digest,
    Offset,
    Size,
    download,
    fetch_content,
    receive_piece,
)
from app.node.context import NodeContext
from engine.core import limits
from engine.core.errors import ChronosError, NotReady
from engine.dispatch.commands.order import UpstreamFile
from engine.dispatch.dispatcher import Request as Attempt
from engine.files.store import Area, ContentId
from engine.logs.store import LogId
from engine.model.workflows.workflow import workflow_id

router = ApiRouter(
    prefix="/api/v1/workers/{name}/attempts/{execution_id}/{attempt}",
    needs="worker:run",
    tags=["workers"],
)

REMEMBERED_ATTEMPTS: Final = 32
InFolder = Annotated[bool, Query(description="Whether the content is part of the working folder.")]


class _UpstreamCache:
    """The upstream files of the latest attempts, because a worker asks for them one by one."""

    def __init__(self, node: NodeContext):
        self._files = node.get(NodeFiles)
        self._known = OrderedDict[LogId, dict[str, UpstreamFile]]()

    async def find(self, attempt: Attempt, digest: str) -> UpstreamFile | None:
        key = LogId(attempt.execution.id, attempt.execution.attempt)
        if (files := self._known.get(key)) is None:
            files = {file.digest: file for file in await self._files.upstream_of(attempt)}
            self._known[key] = files
            if len(self._known) > REMEMBERED_ATTEMPTS:
                self._known.popitem(last=False)
        return files.get(digest)


async def _held_attempt(request: Request, worker: str, execution_id: str, number: int) -> Attempt:
    """Return an attempt that the caller's worker holds, or refuse the request."""
    node = node_of(request)

    def find() -> Attempt | None:
        run, registered = node.view.execution(execution_id), node.view.worker(worker)
        if run is None or registered is None or registered.by != actor_of(request):
            return None
        is_held = run.attempt == number and run.lease is not None and run.lease.worker == worker
        job = node.view.sent_by(run) if is_held else None
        return Attempt(execution=run, job=job) if job else None

    if (attempt := find()) is None:
        await node.gate.proposer.barrier()  # another node may have just assigned it
        attempt = find()
    if attempt is None:
        raise Refusal("NOT_FOUND", f"the worker {worker} does not hold this attempt")
    check(request, "worker:run", attempt.job.namespace)
    return attempt


def _folder_content(attempt: Attempt, digest: str) -> ContentId:
    if not attempt.job.spec.keeps_folder:
        raise Refusal("NOT_FOUND", "the attempt has no working folder that lasts")
    return ContentId(Area.FOLDERS, workflow_id(attempt.job.id), digest)


@router.get(
    "/content/{digest}", response_class=Response, responses=DOWNLOAD | errors(400, 404, 503)
)
async def download_attempt_content(
    request: Request,
    name: str,
    execution_id: str,
    attempt: int,
    digest: Digest,
    folder: InFolder = False,
) -> Response:
    """Download the code, an upstream file or a part of the working folder of a worker's attempt."""
    held = await _held_attempt(request, name, execution_id, attempt)
    spec = held.job.spec
    if folder:
        content = _folder_content(held, digest)
        await fetch_content(node_of(request), content, None, "it")
    elif spec.code and spec.code.digest == digest:
        content = ContentId(Area.CODE, spec.namespace, digest)
        await fetch_content(node_of(request), content, None, "it")
    elif spec.reads_upstream_files and (
        file := await node_of(request).get(_UpstreamCache).find(held, digest)
    ):
        content = ContentId(Area.FILES, file.namespace, digest)
        await fetch_content(node_of(request), content, file.size_bytes, "it")
    else:
        raise Refusal("NOT_FOUND", "it has just been replaced, or does not belong to the attempt")
    return download(request, content)


@router.put("/content/{digest}", responses=errors(400, 404, 409, 503), openapi_extra=PIECE_BODY)
async def upload_attempt_content(
    request: Request,
    name: str,
    execution_id: str,
    attempt: int,
    digest: Digest,
    size: Size,
    offset: Offset = 0,
    folder: InFolder = False,
) -> Reply[ReceivedContent]:
    """Upload a piece of a file that an attempt has left, before reporting its result."""
    held = await _held_attempt(request, name, execution_id, attempt)
    if size > limits.RUN_FILES_SIZE.maximum:
        raise invalid("size", limits.RUN_FILES_SIZE.reason)
    content = ContentId(Area.FILES, held.job.namespace, digest)
    if folder:
        content = _folder_content(held, digest)
    return answer(await receive_piece(request, content, execution_id, offset, size))


@router.post("/copies", responses=errors(400, 404, 503), openapi_extra=json_body(UploadedContent))
async def copy_attempt_content(
    request: Request, name: str, execution_id: str, attempt: int
) -> Reply[ContentCopies]:
    """Wait until a majority of the nodes has what a worker has uploaded for an attempt."""
    uploaded = await read_model(request, UploadedContent)
    held = await _held_attempt(request, name, execution_id, attempt)
    contents = [ContentId(Area.FILES, held.job.namespace, digest) for digest in uploaded.files]
    contents += [_folder_content(held, digest) for digest in uploaded.folder]
    try:
        await node_of(request).get(NodeFiles).secure(dict.fromkeys(contents))
    except TooFewCopies as error:
        return answer({"problem": str(error)})
    except ChronosError as error:  # the node that received the upload is gone
        raise NotReady(f"{error}; upload the files again") from error
    return answer({"problem": None})
