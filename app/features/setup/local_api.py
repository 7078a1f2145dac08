"""The route behind `chronos password` and `chronos token`. See `local_cli.py`."""

from __future__ import annotations

import json
import secrets
from typing import Annotated, Final

from fastapi import APIRouter, Query
from starlette.requests import Request
from starlette.responses import Response

from app.api.deps import node_of
from app.api.problems import answer
from app.api.routing import TypedRoute
from app.features.setup.protocol import LOCAL_PATH, LOCAL_PREFIX
from app.features.setup.tokens import DEFAULT_TTL, create_token
from app.node.context import NodeContext
from app.writes.refused import Refused
from engine.core.durations import parse_duration
from engine.core.ids import new_request_id

router = APIRouter(route_class=TypedRoute, include_in_schema=False)

FILE_NAME: Final = rf"^{LOCAL_PREFIX}\w+$"


@router.post(LOCAL_PATH)
async def run_local_request(
    request: Request, name: Annotated[str, Query(pattern=FILE_NAME)] = ""
) -> Response:
    """Carry out the request in a file of the data directory, and append the result to it."""
    node = node_of(request)
    path, actor = node.data_dir / name, f"operator of {node.id}"
    try:
        wanted = json.loads(path.read_bytes())
    except OSError, ValueError:
        raise Refused("FORBIDDEN", "run this command on the node's machine, as its user") from None
    with path.open("a", encoding="ascii") as file:
        if "user" in wanted:
            file.write(await _reset_password(node, wanted["user"], actor))
        else:
            _, token = await create_token(node, wanted["role"], parse_duration(DEFAULT_TTL), actor)
            file.write(token)
    return answer({})


async def _reset_password(node: NodeContext, name: str, actor: str) -> str:
    await node.gate.proposer.barrier()
    user, password = node.view.resource(f"user//{name}"), secrets.token_hex(16)
    if user is None or not user.body.get("enabled", True):
        raise Refused("NOT_FOUND", f"there is no enabled user {name}; name another one")
    own = user.own | await node.accounts.password_fields(name, password)
    await node.gate.resources.save_internal_data(
        user, own, actor=actor, request_id=new_request_id(), comment="password reset"
    )
    return password
