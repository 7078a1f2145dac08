"""In-process regions with real state machines and APIs, and links that can be cut."""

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
from tests.kit.api_node import ApiNode, scratch_api_node
from tests.kit.clocks import FixedStartClock
from tests.kit.cluster import PATIENCE_S

CLOCK = FixedStartClock()


class RegionLink:
    """A client for another region's API, with the interface of `Calls`."""

    def __init__(self, region: Region):
        self._region = region

    async def __aenter__(self) -> RegionLink:
        return self

    async def __aexit__(self, *_: object) -> None:
        pass

    async def request(self, method: str, path: str, document: Any = None, **how: Any) -> Any:
        if self._region.is_cut:
            raise ClusterRequestError("nobody answers")
        params = how.get("params")
        request = self._region.client.request(method, path, json=document, params=params)
        # Shield the request, so that cancelling the caller does not cancel the responding region,
        # which would turn the cancellation into a response.
        response = await asyncio.shield(asyncio.ensure_future(request))
        if not response.is_success:
            raise ClusterRequestError(response.text)
        return response.json()["data"]


class Region:
    """One region. While `is_cut` is set, it neither sends nor serves cross-region requests."""

    def __init__(
        self, name: str, api_node: ApiNode, client: httpx.AsyncClient, regions: dict[str, Region]
    ):
        self.name, self.api_node, self.client, self._known = name, api_node, client, regions
        self.is_cut = False
        self.syncing = RegionReplicator(
            name,
            api_node.store,
            api_node.gate,
            self,
            epoch=lambda: api_node.store.view.epoch,
            clock=api_node.clock,
            find_before=PreviousVersionFinder(api_node.history, api_node.queries),
        )

    async def calls(self, region: Resource) -> RegionLink:
        if self.is_cut:
            raise ClusterRequestError("no line")
        return RegionLink(self._known[region.name])

    async def write(self, method: str, path: str, document: Any = None) -> dict[str, Any]:
        response = await self.client.request(method, f"/api/v1/{path}", json=document)
        assert response.is_success, response.text
        data: dict[str, Any] = response.json()["data"]
        return data

    async def read(self, path: str) -> dict[str, Any]:
        """Return the data at an API path, or an empty dict if there is none."""
        response = await self.client.get(f"/api/v1/{path}")
        return response.json()["data"] or {}

    async def until(self, path: str, holds: Callable[[dict[str, Any]], Any]) -> dict[str, Any]:
        """Poll an API path until its data satisfies `holds`, and return that data."""
        return await until(lambda: self.read(path), holds)


async def until(fetch: Callable[[], Awaitable[Any]], holds: Callable[[Any], Any]) -> Any:
    """Poll until a result satisfies `holds`, and return that result."""
    async with asyncio.timeout(PATIENCE_S):
        while not holds(result := await fetch()):  # noqa: ASYNC110  # there is no event to wait on
            await asyncio.sleep(0.02)
    return result


def open_region(data_dir: Path) -> AbstractAsyncContextManager[Any]:
    """Open a region's node. Regions share a clock, because the later of two edits wins."""
    return scratch_api_node(data_dir, clock=CLOCK)


@asynccontextmanager
async def federated(
    folder: Path,
    names: Sequence[str] = ("eu", "us"),
    opened: Callable[[Path], AbstractAsyncContextManager[Any]] = open_region,
    **placement: Any,
) -> AsyncIterator[list[Region]]:
    """Yield regions that share what a placement selects. `opened` starts each one's node."""
    async with AsyncExitStack() as nodes:
        regions: dict[str, Region] = {}
        for name in names:
            api_node = await nodes.enter_async_context(opened(folder / name))
            regions[name] = Region(name, *api_node, regions)
        for region in regions.values():
            peers = [name for name in names if name != region.name]
            documents = [{"kind": "connection", "name": name, "url": "http://a"} for name in peers]
            documents += [{"kind": "region", "name": name, "connection": name} for name in peers]
            documents.append({"kind": "region", "name": region.name})
            await region.write("POST", "apply", {"documents": documents})
        shared = {"kind": "placement", "name": "all"} | placement
        await regions[names[0]].write("POST", "apply", {"documents": [shared]})
        tasks = [asyncio.create_task(member.syncing.run()) for member in regions.values()]
        for region in regions.values():
            await region.until("placements/all", bool)
        yield [*regions.values()]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
