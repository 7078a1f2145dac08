"""Shares one watch of Jobs and one of pods between all runs in a Kubernetes namespace."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from contextlib import aclosing, contextmanager
from typing import Final

from engine.core.supervisor import spawn
from engine.dispatch.protocols.kubernetes.api import Api, Expired
from engine.dispatch.protocols.kubernetes.job import RUN
from engine.dispatch.remote.work import Throttled
from engine.dispatch.replies import Refusal
from engine.model.targets.kubernetes import Json

RETRY_DELAY_S: Final = 1.0
FORBIDDEN_DELAY_S: Final = 5.0
PAGE: Final = 250
FOLLOWED_LOGS_MAX: Final = 100
"""How many logs of a cluster are streamed at once. The others are read at intervals."""

type Listener = Callable[[Json, bool], None]
"""Receives an object, and whether it was deleted."""


class Informer:
    """Watches a collection, and passes each object to the listeners of its run."""

    def __init__(self, api: Api, path: str):
        self._api = api
        self._path = path
        self._listeners: dict[str, list[Listener]] = {}
        self._objects: dict[str, dict[str, Json]] = {}
        self._task: asyncio.Task[None] | None = None
        self._is_forbidden = False

    @contextmanager
    def listen(self, run: str, listener: Listener) -> Iterator[None]:
        """Pass a run's known objects to a listener, and then their changes."""
        self._listeners.setdefault(run, []).append(listener)
        if self._task is None or self._task.done():
            self._task = spawn("kubernetes-watch", self._run, may_return=True)
        try:
            for resource in self._objects.get(run, {}).values():
                listener(resource, False)
            yield
        finally:
            self._listeners[run].remove(listener)
            if not self._listeners[run]:
                del self._listeners[run]

    def close(self) -> None:
        if self._task is not None:
            self._task.cancel()

    async def _run(self) -> None:
        version = ""
        while self._listeners:
            delay_s = RETRY_DELAY_S
            try:
                version = version or await self._list()
                async with aclosing(self._api.watch(self._path, version, RUN)) as events:
                    async for kind, resource in events:
                        version = resource["metadata"]["resourceVersion"]
                        if kind != "BOOKMARK":
                            self._update(resource, is_deleted=kind == "DELETED")
                self._is_forbidden, delay_s = False, 0.1
            except Expired:
                version = ""
            except Throttled as error:
                delay_s = max(delay_s, error.wait_s)
            except Refusal:
                self._is_forbidden, delay_s = True, FORBIDDEN_DELAY_S
            except ConnectionError:
                pass  # the watch resumes from its version, so nothing is missed
            await asyncio.sleep(delay_s)
        self._objects.clear()

    async def _list(self) -> str:
        """Read the whole collection, and return its resource version."""
        self._objects.clear()
        query = {"labelSelector": RUN, "limit": str(PAGE)}
        while True:
            page = await self._api.get(self._path, **query)
            for resource in page["items"]:
                self._update(resource, is_deleted=False)
            if not page["metadata"].get("continue"):
                return str(page["metadata"]["resourceVersion"])
            query["continue"] = page["metadata"]["continue"]

    def is_watching(self, run: str, uid: str) -> bool:
        """Return whether an object's changes will be passed on. If not, it must be polled."""
        return not self._is_forbidden and uid in self._objects.get(run, ())

    def _update(self, resource: Json, *, is_deleted: bool) -> None:
        metadata = resource["metadata"]
        metadata.pop("managedFields", None)  # they are most of an object's size
        run = metadata.get("labels", {}).get(RUN, "")
        objects = self._objects.setdefault(run, {})
        objects[metadata["uid"]] = resource
        if is_deleted:
            del objects[metadata["uid"]]
        if not objects:
            del self._objects[run]
        for listener in self._listeners.get(run, ()):
            listener(resource, is_deleted)


class Cluster:
    """The pooled client of one Kubernetes cluster."""

    is_open = True  # it connects on demand

    def __init__(self, api: Api):
        self.api = api
        self.log_streams = asyncio.Semaphore(FOLLOWED_LOGS_MAX)
        self.creations = asyncio.Semaphore(8)
        """Acquired before leadership is checked, so that no Job is created long after that."""
        self.background = asyncio.Semaphore(2)
        """Limits the requests that only serve live output, so that they delay no others."""
        self._informers: dict[str, Informer] = {}

    def informer(self, path: str) -> Informer:
        if path not in self._informers:
            self._informers[path] = Informer(self.api, path)
        return self._informers[path]

    async def close(self) -> None:
        for informer in self._informers.values():
            informer.close()
        await self.api.close()
