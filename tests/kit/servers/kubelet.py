"""A simulated Kubernetes node, whose containers are local processes without images.

It binds pods and reports their status through the API, as a scheduler and a kubelet do, and serves
their logs to the API server. The image `missing` cannot be pulled, and the image `huge` cannot be
scheduled.
"""

from __future__ import annotations

import asyncio
import json
import os
import signal
import ssl
import threading
import time
from collections.abc import Iterator
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlsplit

import httpx

from tests.kit.loop import Loop

NODE = "node-1"
PODS = "api/v1/pods"
PULL = {"reason": "ImagePullBackOff", "message": 'Back-off pulling image "missing"'}
UNSCHEDULABLE = {
    "reason": "Unschedulable",
    "message": "0/1 nodes are available: 1 Insufficient memory.",
}
RETRY_DELAY_S = 0.2
FOLLOW_S = 0.05


class Kubelet:
    """The simulated node. `began` has the environment of each container that started."""

    def __init__(self, url: str, token: str, certificate: tuple[Path, Path]):
        self.began: list[dict[str, str]] = []
        self._url = url
        self._token = token
        self._output: dict[str, bytes] = {}
        self._over: set[str] = set()
        """Pods whose container has ended."""
        self._running: dict[str, asyncio.Task[None]] = {}
        self._is_leaving = False
        self._loop = Loop()
        kubelet = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                url = urlsplit(self.path)
                self.send_response(200)
                self.end_headers()
                with suppress(OSError):  # a client that follows the log may disconnect
                    for part in kubelet.log(url.path, parse_qs(url.query)):
                        self.wfile.write(part)

            def log_message(self, *_: object) -> None:
                pass

        self._logs = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*certificate)
        self._logs.socket = context.wrap_socket(self._logs.socket, server_side=True)
        self.port = self._logs.server_port
        threading.Thread(target=self._logs.serve_forever, args=(0.05,), daemon=True).start()

    def log(self, path: str, query: dict[str, list[str]]) -> Iterator[bytes]:
        """Yield a container's output for the path `/containerLogs/NAMESPACE/POD/CONTAINER`."""
        pod, sent, is_over = path.split("/")[3], 0, False
        while not is_over:
            is_over = pod in self._over or "follow" not in query
            written = self._output.get(pod, b"")
            yield written[sent:]
            sent = len(written)
            time.sleep(0 if is_over else FOLLOW_S)

    def start(self) -> None:
        self._loop.start(self._live())

    def stop(self) -> None:
        self._is_leaving = True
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
        pods = (await self._api.get(PODS)).json()
        for pod in pods["items"]:
            self._take(pod)
        query = {"watch": "1", "resourceVersion": pods["metadata"]["resourceVersion"]}
        async with self._api.stream("GET", PODS, params=query, timeout=None) as events:
            async for line in events.aiter_lines():
                event = json.loads(line)
                if event["type"] in ("ADDED", "MODIFIED"):
                    self._take(event["object"])

    def _take(self, pod: dict[str, Any]) -> None:
        about = pod["metadata"]
        task = self._running.get(about["uid"])
        if "deletionTimestamp" in about:
            if task is not None and not task.done():
                task.cancel()
            elif task is None:
                self._running[about["uid"]] = asyncio.create_task(self._remove(pod))
        elif task is None and pod["status"]["phase"] == "Pending":
            self._running[about["uid"]] = asyncio.create_task(self._run(pod))

    async def _run(self, pod: dict[str, Any]) -> None:
        try:
            await self._ran(pod)
        except asyncio.CancelledError:
            if not self._is_leaving:
                await self._remove(pod)

    async def _ran(self, pod: dict[str, Any]) -> None:
        path = _pod_path(pod)
        container = pod["spec"]["containers"][0]
        if container["image"] == "huge":
            condition = {"type": "PodScheduled", "status": "False", **UNSCHEDULABLE}
            await self._patch(path, phase="Pending", conditions=[condition])
            await asyncio.Event().wait()  # until it is deleted
        name = pod["metadata"]["name"]
        bound = {"metadata": {"name": name}, "target": {"kind": "Node", "name": NODE}}
        await self._api.post(f"{path}/binding", json=bound)
        if container["image"] == "missing":
            await self._state(path, "Pending", container, waiting=PULL)
            await asyncio.Event().wait()  # until it is deleted
        variables = {
            variable["name"]: variable.get("value", "") for variable in container.get("env", ())
        }
        process = await asyncio.create_subprocess_exec(
            *container.get("command", ()),
            *container.get("args", ()),
            env={"PATH": "/usr/bin:/bin", **variables},
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.STDOUT,
            start_new_session=True,
        )
        self.began.append(variables)
        try:
            await self._state(path, "Running", container, running={})
            assert process.stdout is not None
            while part := await process.stdout.read(65_536):
                self._output[name] = self._output.get(name, b"") + part
            code = await process.wait()
        finally:
            self._over.add(name)
            if process.returncode is None:
                os.killpg(process.pid, signal.SIGKILL)
                await process.communicate()
        end = {"exitCode": code, "reason": "Error" if code else "Completed"}
        await self._state(path, "Failed" if code else "Succeeded", container, terminated=end)

    async def _remove(self, pod: dict[str, Any]) -> None:
        await self._api.delete(_pod_path(pod), params={"gracePeriodSeconds": "0"})

    async def _state(self, path: str, phase: str, container: Any, **state: Any) -> None:
        about = {"name": container["name"], "image": container["image"], "imageID": ""}
        status = {**about, "ready": phase == "Running", "restartCount": 0, "state": state}
        await self._patch(path, phase=phase, containerStatuses=[status])

    async def _patch(self, path: str, **status: Any) -> None:
        headers = {"Content-Type": "application/merge-patch+json"}
        body = json.dumps({"status": status})
        await self._api.patch(f"{path}/status", content=body, headers=headers)


def _pod_path(pod: dict[str, Any]) -> str:
    about = pod["metadata"]
    return f"api/v1/namespaces/{about['namespace']}/pods/{about['name']}"
