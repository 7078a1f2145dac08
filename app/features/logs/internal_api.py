"""The routes by which nodes copy logs to and from each other. Their bodies are MessagePack."""

from __future__ import annotations

import msgspec
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from app.api.body import accepts, body_of
from app.api.deps import node_of
from app.api.internal import internal_router
from app.api.problems import invalid
from app.features.logs.copier import PeerCopy
from engine.core import limits
from engine.core.errors import NotReady
from engine.logs.store import NO_LIMIT, LogId, LogStore, Piece
from engine.logs.uploader import BATCH_BYTES

router = internal_router()


@router.get("/logs")
async def list_logs(
    request: Request, since_us: int = 0, before_us: int = NO_LIMIT, before: str = ""
) -> Response:
    """List the newest of this node's logs between a time and the position of a log."""
    store = node_of(request).dispatch.logs
    files = await run_in_threadpool(
        store.page, (since_us, ""), (before_us, before), newest_first=True
    )
    return _packed([(file.id, file.size, file.modified_us) for file in files])


@router.post("/logs")
@accepts(limits.BULK_BODY)
async def receive_logs(request: Request) -> Response:
    """Add pieces to this node's copies."""
    store, pieces = node_of(request).dispatch.logs, await _unpacked(request, list[Piece])
    return _packed(await run_in_threadpool(receive_pieces, store, pieces))


def receive_pieces(store: LogStore, pieces: list[Piece]) -> list[int]:
    """Store pieces of logs, or raise `NotReady` so that their sender tries again."""
    try:
        return [*map(store.receive, pieces)]
    except OSError as error:
        raise NotReady(f"this node cannot store logs: {error}") from error


@router.post("/logs/piece")
async def read_piece(request: Request) -> Response:
    """Describe this node's copy of a log, and return its piece for a copy of a size, if given."""
    store = node_of(request).dispatch.logs
    log, copied = await _unpacked(request, tuple[LogId, int | None])

    def read() -> PeerCopy:
        is_finished, size = store.is_finished(log), store.size(log)
        piece = None if copied is None else store.piece(log, min(copied, size), BATCH_BYTES)
        return PeerCopy(is_finished, size, piece)

    return _packed(await run_in_threadpool(read))


async def _unpacked[T](request: Request, kind: type[T]) -> T:
    try:
        return msgspec.msgpack.decode(await body_of(request), type=kind)
    except msgspec.DecodeError as error:
        raise invalid("body", f"cannot be parsed: {error}") from error


def _packed(value: object) -> Response:
    return Response(msgspec.msgpack.encode(value), media_type="application/msgpack")
