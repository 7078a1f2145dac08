"""Collects the logs of a Job's pods, as a run's output and as a step's value."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Callable, Iterable
from contextlib import aclosing, suppress
from datetime import UTC, datetime
from functools import partial
from typing import Final

from engine.dispatch.commands.output import Output
from engine.dispatch.commands.stdout import StdoutBuffer
from engine.dispatch.dispatcher import Request
from engine.dispatch.protocols.kubernetes.informer import Cluster
from engine.dispatch.protocols.kubernetes.pods import Log, Pod
from engine.dispatch.remote.log import Entries, RemoteLog, split_timestamp
from engine.dispatch.remote.work import RETRY_DELAY_S
from engine.dispatch.replies import Refusal
from engine.logs.frames import Stream
from engine.model.workflows.step_output import unavailable

POLL_INTERVAL_S: Final = 30.0
"""How often a log is read while all of its cluster's streams are in use."""
_TIMESTAMP_BYTES_MAX: Final = 36
_ERROR_BYTES_MAX: Final = 200


class PodLogs:
    """The logs of one Job.

    Attributes:
        changed: set it when the Job's pods have changed.
        error: why the server refused a log, which RBAC may forbid or a lost node may have had.
    """

    def __init__(self, cluster: Cluster, pods_path: str, request: Request, output: Output):
        self._cluster = cluster
        self._path = pods_path
        self._request = request
        self._output = output
        self._logs: dict[Log, RemoteLog] = {}
        self._complete: set[Log] = set()
        self.changed = asyncio.Event()
        self.streamed_pod = self.error = ""

    async def follow(self, current_pods: Callable[[], list[Pod]]) -> None:
        """Read the logs as they grow, until cancelled."""
        while True:
            self.changed.clear()
            if not self._unread(current_pods()):
                await self.changed.wait()
                continue
            with suppress(ConnectionError):
                if self._cluster.log_streams.locked() or self.error:
                    await asyncio.sleep(POLL_INTERVAL_S)
                    async with self._cluster.background:
                        await self.read(current_pods())
                else:
                    async with self._cluster.log_streams:
                        await self.read(current_pods(), is_live=True)
            await asyncio.sleep(RETRY_DELAY_S)

    def _unread(self, pods: Iterable[Pod]) -> list[tuple[Pod, Log]]:
        existing = (pod for pod in pods if not pod.is_deleted)
        return [(pod, log) for pod in existing for log in pod.logs if log not in self._complete]

    async def read(self, pods: Iterable[Pod], *, is_live: bool = False) -> None:
        """Read the pods' logs. A broken stream can look finished, so only a plain read is final."""
        self.error = ""
        for pod, log in self._unread(pods):
            reader = self._logs.setdefault(log, RemoteLog(self._output, self._new_buffer()))
            follows = is_live and pod.is_active
            self.streamed_pod = pod.name if follows else ""
            try:
                await reader.read(partial(self._open, log, follows=follows))
                if not pod.is_active:
                    self._complete.add(log)
            except Refusal as refusal:
                self.error = str(refusal)
            finally:
                self.streamed_pod = ""

    def step_output(self, pod: Pod | None) -> str:
        """Return the whole log of a pod's main container, which includes standard error."""
        if pod is None or not pod.logs or (log := pod.logs[0]) not in self._complete:
            return unavailable("could not be read from the log of its pod")
        if self._logs[log].has_gap:
            return unavailable("is incomplete, because the log of its pod was rotated")
        return (self._logs[log].captured or StdoutBuffer(())).step_output()

    def _new_buffer(self) -> StdoutBuffer | None:
        request = self._request
        return StdoutBuffer(request.secrets.values()) if request.execution.captures_output else None

    async def _open(self, log: Log, since: int, *, follows: bool) -> AsyncGenerator[Entries]:
        query = {"container": log.container, "timestamps": "true"}
        if since:
            query["sinceTime"] = f"{datetime.fromtimestamp(since, UTC):%Y-%m-%dT%H:%M:%SZ}"
        lines = LineSplitter(is_followed=follows)
        stream = self._cluster.api.log(f"{self._path}/{log.pod}/log", query, follows=follows)
        async with aclosing(stream):
            async for data in stream:
                yield lines.take(data)
                if lines.server_error:  # the log is polled instead
                    raise Refusal(f"the node cannot follow the log: {lines.server_error}")


class LineSplitter:
    """Splits a pod's log stream into pieces of lines. Each line begins with a timestamp.

    Attributes:
        server_error: the beginning of a line without one. A kubelet that cannot follow a log has
            already sent its status, so it reports the error there.
    """

    def __init__(self, *, is_followed: bool = False) -> None:
        self._is_followed = is_followed
        self.server_error = ""
        self._pending = b""
        self._is_within_line = False

    def take(self, data: bytes) -> Entries:
        """Return the entries in the next bytes, without waiting for the end of a long line."""
        *lines, last = (self._pending + data).split(b"\n")
        pieces, self._pending = [line + b"\n" for line in lines], b""
        begins_line = bool(lines) or not self._is_within_line
        if begins_line and b" " not in last and len(last) < _TIMESTAMP_BYTES_MAX:
            self._pending = last
        else:
            pieces.append(last)
        entries: Entries = []
        for piece in pieces:
            timestamp, text = (None, piece) if self._is_within_line else split_timestamp(piece)
            if self._is_followed and not (timestamp or self._is_within_line):
                self.server_error = text[:_ERROR_BYTES_MAX].decode(errors="replace").strip()
                break
            entries.append((timestamp, text, Stream.STDOUT))  # Kubernetes merges the streams
            self._is_within_line = not piece.endswith(b"\n")
        return entries
