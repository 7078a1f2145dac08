"""A simulated Kubernetes node, whose containers are local processes without images.

It binds pods and reports their status through the API, as a scheduler and a kubelet do, and serves
their logs to the API server. It has sidecars, grace periods, evictions and log rotation. The image
`missing` cannot be pulled, `INVALID` is not a valid name, and `huge` cannot be scheduled.
"""

from __future__ import annotations

import asyncio
import json
import os
import signal
from asyncio.subprocess import Process
from collections import defaultdict
from contextlib import suppress
from pathlib import Path
from typing import Any

import httpx

from tests.kit.loop import Loop
from tests.kit.servers.pod_logs import LogServer

NODE = "node-1"
PODS = "api/v1/pods"
WAITING = {
    "missing": {"reason": "ImagePullBackOff", "message": 'Back-off pulling image "missing"'},
    "INVALID": {"reason": "InvalidImageName", "message": "repository name must be lowercase"},
}
UNSCHEDULABLE = {
    "reason": "Unschedulable",
    "message": "0/1 nodes are available: 1 Insufficient memory.",
}
RETRY_DELAY_S = 0.2


class Kubelet:
    """The simulated node. `began` has the environment of each container that started."""

    def __init__(self, url: str, token: str, certificate: tuple[Path, Path]):
        self.began: list[dict[str, str]] = []
        self._url = url
        self._token = token
        self._running: dict[str, asyncio.Task[None]] = {}
        self._deleted = defaultdict[str, asyncio.Event](asyncio.Event)
        self._evictions: dict[str, dict[str, str]] = {}
        self.processes: dict[tuple[str, str], Process] = {}
        """The containers that are running, by the names of their pod and of themselves."""
        self._calls = asyncio.Semaphore(8)
        self._spawning = asyncio.Lock()
        self._loop = Loop()
        self._logs = LogServer(certificate)
        self.port = self._logs.server_port

    def rotate_logs(self) -> None:
        for log in [*self._logs.logs.values()]:
            log.rotate()

    def evict_all(self, message: str) -> None:
        """Kill the running pods, as a node does that has run out of a resource."""
        for (pod, _), process in [*self.processes.items()]:
            self._evictions[pod] = {"reason": "Evicted", "message": message}
            _signal(process, signal.SIGKILL)

    def start(self) -> None:
        self._loop.start(self._live())

    def stop(self) -> None:
        self._loop.run(self._spawning.acquire())  # a spawn that is cancelled leaks its pipe
        self._loop.close()
        self._logs.shutdown()
        self._logs.server_close()

    async def _live(self) -> None:
        headers = {"Authorization": f"Bearer {self._token}"}
        limits = httpx.Limits(max_connections=None)
        async with httpx.AsyncClient(
            base_url=self._url, headers=headers, verify=False, limits=limits, trust_env=False
        ) as api:
            self._api = api
            while True:
                with suppress(httpx.HTTPError):
                    await self._register()
                    await self._watch()
                await asyncio.sleep(RETRY_DELAY_S)  # the API server is unavailable

    async def _register(self) -> None:
        await self._api.post("api/v1/nodes", json={"metadata": {"name": NODE}})
        addresses = [{"type": "InternalIP", "address": "127.0.0.1"}]
        port = {"kubeletEndpoint": {"Port": self.port}}
        await self._patch(f"api/v1/nodes/{NODE}", addresses=addresses, daemonEndpoints=port)

    async def _watch(self) -> None:
        pods = (await self._api.get(PODS)).raise_for_status().json()
        for pod in pods["items"]:
            self._take(pod)
        query = {"watch": "1", "resourceVersion": pods["metadata"]["resourceVersion"]}
        async with self._api.stream("GET", PODS, params=query, timeout=None) as events:
            async for line in events.aiter_lines():
                event = json.loads(line)
                if event.get("type") in ("ADDED", "MODIFIED", "DELETED"):
                    self._take(event["object"])

    def _take(self, pod: dict[str, Any]) -> None:
        uid = pod["metadata"]["uid"]
        if "deletionTimestamp" in pod["metadata"]:
            self._deleted[uid].set()
        if uid not in self._running:
            self._running[uid] = asyncio.create_task(self._manage(pod, self._deleted[uid]))

    async def _manage(self, pod: dict[str, Any], deleted: asyncio.Event) -> None:
        path, main = _pod_path(pod), pod["spec"]["containers"][0]
        name = pod["metadata"]["name"]
        binding = {"metadata": {"name": name}, "target": {"kind": "Node", "name": NODE}}
        if main["image"] == "huge":
            condition = {"type": "PodScheduled", "status": "False", **UNSCHEDULABLE}
            await self._patch(path, phase="Pending", conditions=[condition])
        else:
            await self._call("POST", f"{path}/binding", json=binding)
            if waiting := WAITING.get(main["image"]):
                await self._report(pod, "Pending", {main["name"]: {"waiting": waiting}})
            elif not deleted.is_set():
                await self._run(pod, deleted)
        await deleted.wait()
        await self._call("DELETE", path, params={"gracePeriodSeconds": "0"})

    async def _run(self, pod: dict[str, Any], deleted: asyncio.Event) -> None:
        """Run a pod's containers, and beside them its init containers, which are all sidecars."""
        spec, finished = pod["spec"], asyncio.Event()
        names = [entry["name"] for entry in (*spec["containers"], *spec.get("initContainers", ()))]
        sidecars, regular = (
            asyncio.gather(*(self._container(pod, entry, stop) for entry in spec.get(kind, ())))
            for kind, stop in (("initContainers", finished), ("containers", deleted))
        )
        await self._report(pod, "Running", {name: {"running": {}} for name in names})
        codes = await regular
        finished.set()
        states = {
            name: {"terminated": {"exitCode": code, "reason": "Error" if code else "Completed"}}
            for name, code in zip(names, codes + await sidecars, strict=True)
        }
        await self._report(pod, "Failed" if any(codes) else "Succeeded", states)

    async def _container(self, pod: dict[str, Any], container: Any, stop: asyncio.Event) -> int:
        """Run a container until it exits or `stop` has terminated it, and return its exit code."""
        key = pod["metadata"]["name"], container["name"]
        variables = {entry["name"]: entry.get("value", "") for entry in container.get("env", ())}
        async with self._spawning:
            process = self.processes[key] = await asyncio.create_subprocess_exec(
                *container.get("command", ()),
                *container.get("args", ()),
                env={"PATH": "/usr/bin:/bin", **variables},
                stdout=asyncio.subprocess.PIPE,
                stderr=asyncio.subprocess.STDOUT,
                start_new_session=True,
            )
        if container is pod["spec"]["containers"][0]:
            self.began.append(variables)

        async def terminate() -> None:
            await stop.wait()
            _signal(process, signal.SIGTERM)
            await asyncio.sleep(pod["spec"]["terminationGracePeriodSeconds"])
            _signal(process, signal.SIGKILL)

        terminating, log = asyncio.create_task(terminate()), self._logs.logs[key]
        try:
            assert process.stdout
            while part := await process.stdout.read(65_536):
                log.write(part)
            code = await process.wait()
        finally:
            terminating.cancel()
            log.write(b"")
            _signal(process, signal.SIGKILL)
            await process.communicate()
            del self.processes[key]
        return code if code >= 0 else 128 - code

    async def _report(self, pod: dict[str, Any], phase: str, states: dict[str, Any]) -> None:
        statuses = {
            f"{kind.removesuffix('s')}Statuses": [
                {"name": entry["name"], "image": entry["image"], "imageID": "", "restartCount": 0}
                | {"ready": phase == "Running", "state": states[entry["name"]]}
                for entry in pod["spec"].get(kind, ())
                if entry["name"] in states
            ]
            for kind in ("containers", "initContainers")
        }
        eviction = self._evictions.get(pod["metadata"]["name"], {})
        await self._patch(_pod_path(pod), phase=phase, **statuses, **eviction)

    async def _patch(self, path: str, **status: Any) -> None:
        headers = {"Content-Type": "application/merge-patch+json"}
        await self._call("PATCH", f"{path}/status", json={"status": status}, headers=headers)

    async def _call(self, method: str, path: str, **options: Any) -> None:
        """Send a request, repeating it while the API server is unavailable."""
        async with self._calls:
            while True:
                with suppress(httpx.HTTPError):
                    status = (await self._api.request(method, path, **options)).status_code
                    if status < 500 and status not in (403, 429):
                        return
                await asyncio.sleep(RETRY_DELAY_S)


def _signal(process: Process, number: int) -> None:
    if process.returncode is None:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, number)


def _pod_path(pod: dict[str, Any]) -> str:
    about = pod["metadata"]
    return f"api/v1/namespaces/{about['namespace']}/pods/{about['name']}"
