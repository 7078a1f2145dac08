"""Regions in one process: real machines, gates and routes, and lines that can be cut."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import AbstractAsyncContextManager, AsyncExitStack, asynccontextmanager
from pathlib import Path
from typing import Any

import httpx

from app.features.regions.previous_versions import PreviousVersionFinder
from app.features.regions.replication import RegionReplicator
from app.node.remote_clusters import ClusterRequestError
from engine.model.resource import Resource
from tests.kit.cluster import PATIENCE_S
from tests.kit.door import Door, open_door


class Line:
    """Calls the API of another region, as `Calls` does."""

    def __init__(self, region: Region):
        self._region = region

    async def __aenter__(self) -> Line:
        return self

    async def __aexit__(self, *_: object) -> None:
        pass

    async def ask(self, method: str, path: str, document: Any = None, **how: Any) -> Any:
        if self._region.is_cut:
            raise ClusterRequestError("nobody answers")
        params = how.get("params")
        asking = self._region.client.request(method, path, json=document, params=params)
        # Who asks may be cancelled, and the region that answers is not, which would say so instead.
        answer = await asyncio.shield(asyncio.ensure_future(asking))
        if not answer.is_success:
            raise ClusterRequestError(answer.text)
        return answer.json()["data"]


class Region:
    """One of them; `is_cut` where it neither asks nor answers others."""

    def __init__(self, name: str, door: Door, client: httpx.AsyncClient, known: dict[str, Region]):
        self.name, self.door, self.client, self._known = name, door, client, known
        self.is_cut = False
        self.syncing = RegionReplicator(
            name,
            door.store,
            door.gate,
            self,
            epoch=lambda: door.store.view.epoch,
            clock=door.clock,
            find_before=PreviousVersionFinder(door.history, door.queries),
        )

    async def calls(self, region: Resource) -> Line:
        if self.is_cut:
            raise ClusterRequestError("no line")
        return Line(self._known[region.name])

    async def write(self, method: str, path: str, document: Any = None) -> dict[str, Any]:
        answer = await self.client.request(method, f"/api/v1/{path}", json=document)
        assert answer.is_success, answer.text
        found: dict[str, Any] = answer.json()["data"]
        return found

    async def read(self, path: str) -> dict[str, Any]:
        """What is there; nothing where it is not."""
        answer = await self.client.get(f"/api/v1/{path}")
        return answer.json()["data"] or {}

    async def until(self, path: str, holds: Callable[[dict[str, Any]], Any]) -> dict[str, Any]:
        """What is there once something holds of it."""
        return await until(lambda: self.read(path), holds)


async def until(ask: Callable[[], Awaitable[Any]], holds: Callable[[Any], Any]) -> Any:
    """The first answer of which something holds."""
    async with asyncio.timeout(PATIENCE_S):
        while not holds(found := await ask()):  # noqa: ASYNC110  # what it waits for is elsewhere
            await asyncio.sleep(0.02)
    return found


@asynccontextmanager
async def federated(
    folder: Path,
    names: Sequence[str] = ("eu", "us"),
    opened: Callable[[Path], AbstractAsyncContextManager[Any]] = open_door,
    **placement: Any,
) -> AsyncIterator[list[Region]]:
    """Regions that share what a placement selects; each has a door that is `opened`."""
    async with AsyncExitStack() as doors:
        known: dict[str, Region] = {}
        for name in names:
            door = await doors.enter_async_context(opened(folder / name))
            known[name] = Region(name, *door, known)
        for one in known.values():
            others = [name for name in names if name != one.name]
            documents = [{"kind": "connection", "name": name, "url": "http://a"} for name in others]
            documents += [{"kind": "region", "name": name, "connection": name} for name in others]
            documents.append({"kind": "region", "name": one.name})
            await one.write("POST", "apply", {"documents": documents})
        shared = {"kind": "placement", "name": "all"} | placement
        await known[names[0]].write("POST", "apply", {"documents": [shared]})
        tasks = [asyncio.create_task(one.syncing.run()) for one in known.values()]
        for one in known.values():
            await one.until("placements/all", bool)
        yield [*known.values()]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
