"""Loads the code that a job or resource needs as soon as it exists, before a run needs it.

A node starts with only what it needs to send HTTP requests. The rest would also load on first use,
but then in a thread that schedules or sends runs, and so delay them.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Iterable
from importlib import import_module

from app.node.node_protocols import PRELOADED_PROTOCOLS
from engine.dispatch.dispatcher import dispatchers
from engine.model.jobs.job import Job
from engine.model.kinds import KINDS
from engine.model.resource import Resource
from engine.model.targets import PROTOCOLS
from engine.state.messages import Committed
from engine.state.messages.jobs import JobCreated, JobUpdated
from engine.state.messages.resources import ResourceSaved
from engine.state.view import View


class Preloader:
    """Preloads code in a background thread. Followers do so too, as they may become the leader."""

    def __init__(self, view: View):
        self._view = view
        self._loop = asyncio.get_running_loop()
        self._wake = asyncio.Event()
        self._changes = 0
        self._saved: deque[Job | Resource] = deque()
        self._is_restored = False

    def on_committed(self, committed: Committed) -> None:
        """Queue the jobs and resources that a log entry saved. Called in the Raft thread."""
        changes = self._view.job_changes + self._view.resource_changes
        if changes == self._changes:  # most entries only start or end runs
            return
        self._changes = changes
        for event in committed.events:
            if isinstance(event, JobCreated | JobUpdated):
                self._saved.append(event.job)
            elif isinstance(event, ResourceSaved):
                self._saved.append(event.resource)
        if self._saved:
            self._loop.call_soon_threadsafe(self._wake.set)

    def on_restore(self) -> None:
        """Queue all jobs and resources of a snapshot. Called in the Raft thread."""
        self._is_restored = True
        self._loop.call_soon_threadsafe(self._wake.set)

    async def run(self) -> None:
        """Preload code for whatever is queued, until cancelled."""
        while True:
            await self._wake.wait()
            self._wake.clear()
            await asyncio.to_thread(self._load_queued)

    def _load_queued(self) -> None:
        if self._is_restored:
            self._is_restored = False
            _load([*self._view.resources(), *self._view.oldest_jobs()])
        _load(self._saved.popleft() for _ in range(len(self._saved)))


def _load(saved: Iterable[Job | Resource]) -> None:
    kinds: set[str] = set()
    protocols: set[str] = set()
    for item in saved:
        if isinstance(item, Resource):
            kinds.add(item.kind)
        else:
            protocols.add(item.spec.protocol)
            if item.spec.steps:
                protocols.update(step.protocol for step in item.spec.parts)
    for name in protocols & PROTOCOLS.keys():
        PROTOCOLS[name].model_rebuild()
        if name in PRELOADED_PROTOCOLS:
            dispatchers.get(name)
    for name in kinds & KINDS.keys():
        KINDS[name].spec.model_rebuild()
    if protocols:
        import_module("pyarrow")  # the history writes runs with it
    if kinds:
        load_http_client()  # for vaults, notification channels and remote clusters


def load_http_client() -> None:
    """Import httpx, which a node needs only for calls other than those of HTTP jobs."""
    import_module("engine.dispatch.http.http_client")
