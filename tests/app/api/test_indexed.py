"""Every route is found by the fixed part of its path, as among all of them."""

from __future__ import annotations

import re

import pytest
from starlette.exceptions import HTTPException
from starlette.routing import Route
from starlette.types import ASGIApp

from app.api.main import describe_app
from app.api.route_index import IndexedRouter

APP = describe_app()
CODE = "00000000-0000-0000-0000-000000000000"


async def status(find: ASGIApp, path: str) -> int:
    scope = {"type": "http", "method": "NONE", "path": path, "headers": [], "app": APP}
    with pytest.raises(HTTPException) as refused:
        await find(scope, None, None)  # type: ignore[arg-type]  # nothing is read or sent
    return refused.value.status_code


async def test_every_route_is_found() -> None:
    indexed = IndexedRouter(APP.router)
    for route in APP.routes:
        assert isinstance(route, Route)
        found = set()
        for text in ("1", CODE):  # some take numbers, others codes
            path = re.sub(r"\{\w+\}", text, route.path_format.replace("{code}", CODE))
            found.add(await status(indexed, path))
            assert await status(APP.router.app, path) in found, path
        assert 405 in found, route.path


@pytest.mark.parametrize("path", ["/", "/nothing", "/api/v1/nothing", "/api/v1", "/api/v1/jobs2/1"])
async def test_what_is_nowhere_is_not_found(path: str) -> None:
    assert await status(IndexedRouter(APP.router), path) == 404
