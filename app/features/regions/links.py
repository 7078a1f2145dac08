"""Calls other regions through their REST API, on whichever of their nodes responds."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

import msgspec

from app.node.remote_clusters import ClusterClient, ClusterConnector, ClusterRequestError
from engine.core.errors import ChronosError
from engine.federation.members import Membership
from engine.federation.peer import Beat, Promise, Reply
from engine.federation.register import Ballot
from engine.model.resource import REGION, key_of
from engine.state.migrations.releases import OLDEST_RELEASE, is_unsupported
from engine.state.view import View

if TYPE_CHECKING:
    from engine.federation.reports import Cursor, ReportPage

HEARTBEAT_TIMEOUT_S: Final = 2.0
"""Seconds that another region may take to respond to a heartbeat."""
CONSENSUS_TIMEOUT_S: Final = 4.0
"""Seconds that another region may take for a request that writes to its Raft log."""
RELEASE_CHECK_S: Final = 5.0
"""Seconds between requests for a region's release, until it is known to be supported."""


class RegionClient:
    """Implements the membership protocol's `RegionTransport` over the regions' REST APIs.

    Args:
        view: the cluster state, with the regions and their connections.
        dialer: opens connections to their APIs.

    Attributes:
        refusals: why each region whose release is too old is refused, by name.
    """

    def __init__(self, view: View, dialer: ClusterConnector):
        self._view = view
        self._dialer = dialer
        self._open: dict[str, tuple[int, ClusterClient]] = {}
        self._opening = defaultdict[str, asyncio.Lock](asyncio.Lock)
        self._supported: set[str] = set()
        self.refusals: dict[str, str] = {}

    async def close(self) -> None:
        """Close the connections to all other regions."""
        for _, calls in self._open.values():
            await calls.__aexit__()
        self._open.clear()

    async def watch_releases(self, regions: Callable[[], Iterable[str]]) -> None:
        """Keep `refusals` up to date, until cancelled."""
        while True:
            await self.check_releases(regions())
            await asyncio.sleep(RELEASE_CHECK_S)

    async def check_releases(self, regions: Iterable[str]) -> None:
        """Find the regions that are too old. Their own messages do not name their release."""
        unconfirmed = set(regions) - self._supported
        self.refusals = {name: why for name, why in self.refusals.items() if name in unconfirmed}
        for region in sorted(unconfirmed):
            with suppress(ChronosError, ValueError):  # a silent region has its own alarm
                calls = await self._calls(region)
                version = (await calls.request("GET", "/api/v1/cluster/status"))["version"]
                if is_unsupported(version):
                    self.refusals[region] = (
                        f"the region {region} is ignored, because it runs {version}: "
                        f"upgrade it to {OLDEST_RELEASE} or later"
                    )
                else:
                    self._supported.add(region)
                    self.refusals.pop(region, None)

    async def beat(self, region: str, beat: Beat) -> Reply:
        """Send a heartbeat to a region, and return its reply."""
        return await self._request(region, "beat", beat, Reply, HEARTBEAT_TIMEOUT_S)

    async def prepare(self, region: str, ballot: Ballot) -> Promise:
        """Ask a region to promise a ballot, the first phase of agreeing on the membership."""
        return await self._request(region, "prepare", ballot, Promise, CONSENSUS_TIMEOUT_S)

    async def accept(self, region: str, ballot: Ballot, value: Membership) -> bool:
        """Ask a region to accept a membership under a ballot, and return whether it did."""
        return await self._request(region, "accept", (ballot, value), bool, CONSENSUS_TIMEOUT_S)

    async def reports(self, region: str, after: Cursor) -> ReportPage:
        """Request the next page of a region's reports on the jobs that regions share."""
        from engine.federation.reports import ReportPage

        return await self._request(region, "reports", after, ReportPage, CONSENSUS_TIMEOUT_S)

    async def _request[T](
        self, region: str, operation: str, document: Any, response_type: type[T], most_s: float
    ) -> T:
        if refusal := self.refusals.get(region):
            raise ClusterRequestError(refusal)
        try:
            async with asyncio.timeout(most_s):
                calls = await self._calls(region)
                path, payload = f"/api/v1/regions/-/{operation}", msgspec.to_builtins(document)
                response = await calls.request("POST", path, {"said": payload}, silent_s=most_s)
            return msgspec.convert(response, response_type)
        except TimeoutError:
            raise ClusterRequestError(
                f"the remote region sent no response within {most_s:g} s"
            ) from None
        except (ValueError, msgspec.ValidationError) as error:
            raise ClusterRequestError(
                f"the remote region's response cannot be parsed: {error}"
            ) from None

    async def _calls(self, region: str) -> ClusterClient:
        """Return the API client for a region, reopening it after any resource has changed."""
        resource = self._view.resource(key_of(REGION, "", region))
        if resource is None or not resource.body.get("connection"):
            raise ClusterRequestError(
                "this cluster has no connection configured for the remote region"
            )
        async with self._opening[region]:  # a second client would replace the first, unclosed
            changes = self._view.resource_changes
            cached = self._open.get(region)
            if cached is None or cached[0] != changes:
                if cached is not None:
                    del self._open[region]
                    await cached[1].__aexit__()
                self._open[region] = cached = (changes, await self._dialer.calls(resource))
            return cached[1]
