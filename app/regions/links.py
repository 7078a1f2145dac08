"""Reaches other regions by their REST API, at whichever of their nodes answers."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any, Final, TypeVar

import msgspec

from app.fleet.calls import Calls, Dialer, Unread
from engine.federation.members import Membership
from engine.federation.peer import Beat, Promise, Reply
from engine.federation.register import Ballot
from engine.model.resource import REGION, key_of
from engine.state.view import View

if TYPE_CHECKING:
    from engine.federation.reports import Cursor, ReportPage

BEAT_S: Final = 2.0
"""So long another region may take to answer a beat."""
AGREE_S: Final = 4.0
"""So long for its log to take something."""

T = TypeVar("T")


class Links:
    """Keeps the promises of `Others`.

    Args:
        view: where regions and their connections are known.
        dialer: opens their APIs.
    """

    def __init__(self, view: View, dialer: Dialer):
        self._view = view
        self._dialer = dialer
        self._open: dict[str, tuple[int, Calls]] = {}

    async def close(self) -> None:
        """Leave all."""
        for _, calls in self._open.values():
            await calls.__aexit__()
        self._open.clear()

    async def beat(self, region: str, beat: Beat) -> Reply:
        """As in `Others`."""
        return await self._ask(region, "beat", beat, Reply, BEAT_S)

    async def prepare(self, region: str, ballot: Ballot) -> Promise:
        """As in `Others`."""
        return await self._ask(region, "prepare", ballot, Promise, AGREE_S)

    async def accept(self, region: str, ballot: Ballot, value: Membership) -> bool:
        """As in `Others`."""
        return await self._ask(region, "accept", (ballot, value), bool, AGREE_S)

    async def reports(self, region: str, after: Cursor) -> ReportPage:
        """Request the next page of a region's reports on shared jobs."""
        from engine.federation.reports import ReportPage

        return await self._ask(region, "reports", after, ReportPage, AGREE_S)

    async def _ask(
        self, region: str, what: str, document: Any, answer: type[T], most_s: float
    ) -> T:
        try:
            async with asyncio.timeout(most_s):
                calls = await self._calls(region)
                path, told = f"/api/v1/regions/-/{what}", msgspec.to_builtins(document)
                found = await calls.ask("POST", path, {"said": told}, silent_s=most_s)
            return msgspec.convert(found, answer)
        except TimeoutError:
            raise Unread(f"no answer within {most_s:g} s") from None
        except (ValueError, msgspec.ValidationError) as error:
            raise Unread(f"it cannot be understood: {error}") from None

    async def _calls(self, region: str) -> Calls:
        """The API of a region; opened anew when somebody edited it or its connection."""
        one = self._view.resource(key_of(REGION, "", region))
        if one is None or not one.body.get("connection"):
            raise Unread("this cluster does not know how to reach it")
        changes = self._view.resource_changes
        known = self._open.get(region)
        if known is None or known[0] != changes:
            if known is not None:
                del self._open[region]
                await known[1].__aexit__()
            self._open[region] = known = (changes, await self._dialer.calls(one))
        return known[1]
