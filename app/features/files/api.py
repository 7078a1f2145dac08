"""Routes that list, download and preview the files of runs."""

from __future__ import annotations

from typing import Annotated, cast

import msgspec
from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from app.api.deps import confirm_read, node_of, services_of
from app.api.envelope import errors
from app.api.problems import Refusal, Reply, answer, not_found
from app.api.routing import ApiRouter
from app.features.executions.queries import catch_up, find_execution
from app.features.files import schemas
from app.features.files.stacks import read_stack
from app.features.files.tables import preview_table
from app.features.files.transfers import DOWNLOAD, download, fetch_content
from app.node.run_content import content_of
from app.node.services import Services
from engine.history.queries.run_files import RunFile, files_of, step_runs
from engine.model.runs.stack import is_hidden
from engine.model.runs.tables import TableProfile
from engine.model.validation.hints import one_of

router = ApiRouter(
    prefix="/api/v1/executions",
    tags=["executions"],
    needs="execution:read",
    dependencies=[Depends(confirm_read)],
)


FileName = Annotated[str, Query(description="The file's name, as it is listed.")]


async def files_of_run(services: Services, execution_id: str) -> list[RunFile]:
    """Return the files of a run that the caller may see. An open workflow has its steps' so far."""
    await find_execution(services, execution_id)
    open_run = services.view.execution(execution_id)
    await catch_up(services)

    def find() -> list[RunFile]:
        history = services.history
        if open_run is None:
            return files_of(history, {"": execution_id})
        steps = step_runs(history, execution_id, open_run.replay_of, open_run.full_context.work)
        return files_of(history, {step.folder: step.execution_id for step in steps})

    return await run_in_threadpool(find)


def file_document(found: RunFile) -> schemas.RunFile:
    return {
        "name": found.path,
        "size_bytes": found.file.size_bytes,
        "digest": found.file.digest or None,
        "problem": found.file.problem or None,
        "execution_id": found.execution_id,
        "table": _table_document(found.file.table) if found.file.table else None,
        "table_problem": found.file.table_problem or None,
    }


def _table_document(table: TableProfile) -> schemas.FileTable:
    columns: list[schemas.ColumnProfile] = [
        {"name": column.name, "type": column.type, "missing": column.missing / (table.rows or 1)}
        for column in table.columns
    ]
    return {"rows": table.rows, "columns": columns}


async def _named_file(request: Request, execution_id: str, name: str) -> RunFile:
    """Return a file of a run once this node has it, or refuse the request with the reason."""
    files = {found.path: found for found in await files_of_run(services_of(request), execution_id)}
    if (found := files.get(name)) is None:
        raise not_found("file", name, one_of(name, [*files]) if files else "the run has no files")
    if found.file.problem:
        raise Refusal("NOT_FOUND", f"the file {name} is withheld, because {found.file.problem}")
    size = found.file.size_bytes
    await fetch_content(node_of(request), content_of(found), size, f"the file {name}")
    return found


@router.get("/{execution_id}/files", responses=errors(400, 404))
async def list_run_files(
    request: Request,
    execution_id: str,
    hidden: Annotated[
        bool, Query(description="Include the files in `.chronos`, which are meant for Chronos.")
    ] = False,
) -> Reply[schemas.RunFiles]:
    """List the files that a run has left in `CHRONOS_FILES`, or those of a workflow's steps."""
    files = await files_of_run(services_of(request), execution_id)
    listed = (found for found in files if hidden or not is_hidden(found.file.name))
    return answer({"files": [*map(file_document, listed)]})


@router.get("/{execution_id}/files/stack", responses=errors(400, 404, 503))
async def read_run_stack(request: Request, execution_id: str) -> Reply[schemas.Stack]:
    """Return the frames and variables with which a run's Python code failed."""
    services = services_of(request)
    await find_execution(services, execution_id)
    await catch_up(services)
    stack = await read_stack(services, execution_id)
    return answer(cast("schemas.Stack", msgspec.to_builtins(stack)))


@router.get("/{execution_id}/files/upstream", responses=errors(400, 404))
async def list_upstream_files(request: Request, execution_id: str) -> Reply[schemas.UpstreamFiles]:
    """List the files that a repeat of a run would get in `CHRONOS_UPSTREAM`."""
    from app.features.files.upstream import upstream_of_past_run  # imports the planning of repairs

    services = services_of(request)
    await find_execution(services, execution_id)
    await catch_up(services)
    files = await run_in_threadpool(upstream_of_past_run, services, execution_id)
    listed: list[schemas.UpstreamFile] = [
        {
            "path": found.path,
            "execution_id": found.execution_id,
            "name": found.file.name,
            "problem": found.file.problem or None,
        }
        for found in files
    ]
    return answer({"files": listed})


@router.get(
    "/{execution_id}/files/download",
    response_class=Response,
    responses=DOWNLOAD | errors(400, 404, 503),
)
async def download_run_file(request: Request, execution_id: str, name: FileName) -> Response:
    """Download a file of a run. The header `Range` selects a part."""
    return download(request, content_of(await _named_file(request, execution_id, name)), name)


@router.get("/{execution_id}/files/table", responses=errors(400, 404, 503))
async def preview_run_table(
    request: Request,
    execution_id: str,
    name: FileName,
    limit: Annotated[int, Query(ge=1, le=10_000, description="The number of rows.")] = 100,
) -> Reply[schemas.TablePreview]:
    """Return the first rows of a Parquet or CSV file of a run."""
    found = await _named_file(request, execution_id, name)
    result = await run_in_threadpool(preview_table, services_of(request), found, limit)
    row_count = found.file.table.rows if found.file.table else None
    return answer(
        {
            "columns": [{"name": each["name"], "type": each["type"]} for each in result.columns],
            "rows": result.rows or [],
            "row_count": row_count if result.truncated else result.row_count,
        }
    )
