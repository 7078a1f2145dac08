"""Reads the stack that a failed run has left among its files."""

from __future__ import annotations

import msgspec
from starlette.concurrency import run_in_threadpool

from app.api.problems import Refusal
from app.features.files.transfers import fetch_content
from app.node.run_content import content_of
from app.node.services import Services
from engine.history.queries.run_files import files_of
from engine.model.runs.stack import STACK_BYTES_MAX, STACK_FILE, Stack


async def read_stack(services: Services, execution_id: str) -> Stack:
    """Return the stack of a finished run. It is empty if none was recorded.

    Raises:
        Refusal: NOT_FOUND if the stack was withheld, has been deleted or is damaged.
        NotReady: the nodes that have it do not respond.
    """
    files = await run_in_threadpool(files_of, services.history, {"": execution_id}, STACK_FILE)
    found = next((each for each in files if each.path == STACK_FILE), None)
    if found is None:
        return Stack(exceptions=())
    if found.file.problem:
        raise Refusal("NOT_FOUND", f"the stack was not stored, because {found.file.problem}")
    size = found.file.size_bytes
    path = await fetch_content(services.context, content_of(found), size, "the stack")
    try:
        with path.open("rb") as file:
            content = await run_in_threadpool(file.read, STACK_BYTES_MAX)
        return msgspec.json.decode(content, type=Stack)
    except msgspec.DecodeError:  # only a worker that is not Chronos's own could have sent it
        raise Refusal("NOT_FOUND", "the run's stack is damaged") from None
