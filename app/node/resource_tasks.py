"""Runs one background task per resource, and restarts it when the resource is edited."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Coroutine, Iterable
from functools import partial
from typing import Any, Final

from engine.core.supervisor import spawn
from engine.model.resource import CONNECTION, Resource
from engine.state.view import View

CANCEL_TIMEOUT_S: Final = 10.0

TaskKey = tuple[str | int, ...]
"""Identifies a task: a resource's key and version, and the version of its connection."""


class ResourceTasks:
    """A set of supervised tasks, one for each resource.

    Args:
        name: the name of the tasks, for the supervisor.
        view: the cluster state, with the connections.
        tend: the task for one resource, which runs until it is cancelled.
    """

    def __init__(
        self, name: str, view: View, tend: Callable[[Resource], Coroutine[Any, Any, None]]
    ):
        self._name = name
        self._view = view
        self._run_task = tend
        self._tasks: dict[TaskKey, asyncio.Task[None]] = {}

    async def follow(self, desired: Iterable[tuple[Resource, str]]) -> bool:
        """Run a task for exactly these resources, and return whether any task was stopped.

        Each resource is paired with the name of its connection.
        """
        by_key = {self._key(resource, name): resource for resource, name in desired}
        stale = self._tasks.keys() - by_key.keys()
        await self._cancel(stale)
        for key in by_key.keys() - self._tasks.keys():
            resource = by_key[key]
            self._tasks[key] = spawn(
                self._name, partial(self._run_task, resource), item=resource.key
            )
        return bool(stale)

    async def end(self) -> None:
        """Stop the tasks of all resources."""
        await self._cancel(self._tasks.keys())

    def _key(self, resource: Resource, connection: str) -> TaskKey:
        server = self._view.resource(f"{CONNECTION}/{connection}")
        server_version = (server.created_us, server.version) if server else ()
        return (resource.key, resource.created_us, resource.version, *server_version)

    async def _cancel(self, keys: Collection[TaskKey]) -> None:
        tasks = [self._tasks.pop(key) for key in [*keys]]
        for task in tasks:
            task.cancel()
        if tasks:
            await asyncio.wait(tasks, timeout=CANCEL_TIMEOUT_S)
