"""Tasks that each look after one resource, and begin anew when somebody edits it."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Coroutine, Iterable
from functools import partial
from typing import Any, Final

from engine.core.supervisor import spawn
from engine.model.resource import CONNECTION, Resource
from engine.state.view import View

END_S: Final = 10.0

Key = tuple[str | int, ...]
"""A resource and its connection, each with what changes when somebody edits it."""


class Tended:
    """See the module.

    Args:
        name: of the tasks, for the supervisor.
        view: where connections are known.
        tend: looks after one until it is cancelled.
    """

    def __init__(
        self, name: str, view: View, tend: Callable[[Resource], Coroutine[Any, Any, None]]
    ):
        self._name = name
        self._view = view
        self._tend = tend
        self._tasks: dict[Key, asyncio.Task[None]] = {}

    async def follow(self, wanted: Iterable[tuple[Resource, str]]) -> bool:
        """Look after these, each with the name of its connection; whether some ended."""
        by_key = {self._key(one, name): one for one, name in wanted}
        gone = self._tasks.keys() - by_key.keys()
        await self._end(gone)
        for key in by_key.keys() - self._tasks.keys():
            resource = by_key[key]
            self._tasks[key] = spawn(self._name, partial(self._tend, resource), item=resource.key)
        return bool(gone)

    async def end(self) -> None:
        """Look after none."""
        await self._end(self._tasks.keys())

    def _key(self, one: Resource, connection: str) -> Key:
        server = self._view.resource(f"{CONNECTION}/{connection}")
        known = (server.created_us, server.version) if server else ()
        return (one.key, one.created_us, one.version, *known)

    async def _end(self, keys: Collection[Key]) -> None:
        tasks = [self._tasks.pop(key) for key in [*keys]]
        for task in tasks:
            task.cancel()
        if tasks:
            await asyncio.wait(tasks, timeout=END_S)
