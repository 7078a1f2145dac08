"""A simulated Kubernetes node whose containers are real. Podman runs them from the pod's manifest.

It has images, `emptyDir` volumes, users and `exec`. Pods have no network unless they ask for the
host's.
"""

from __future__ import annotations

import asyncio
import json
import re
import subprocess
import tempfile
import threading
from contextlib import suppress
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlsplit

from websockets.frames import Frame, Opcode
from websockets.protocol import Protocol, Side
from websockets.utils import accept_key

from tests.kit.servers.kubelet import Kubelet
from tests.kit.servers.podman import Podman


class PodmanKubelet(Kubelet):
    """The node. The volumes of its pods are in `folder`."""

    def __init__(
        self, url: str, token: str, certificate: tuple[Path, Path], podman: Podman, folder: Path
    ):
        super().__init__(url, token, certificate)
        self._podman, self._folder = podman, folder
        self._logs.serve_exec = self._serve_exec

    async def _run(self, pod: dict[str, Any], deleted: asyncio.Event) -> None:
        spec, states, reporting = pod["spec"], dict[str, Any](), asyncio.Lock()
        volumes = {entry["name"]: self._empty_dir() for entry in spec.get("volumes", ())}

        async def run(container: dict[str, Any]) -> None:
            code = await self._follow(pod, container["name"], deleted)
            async with reporting:
                states[container["name"]] = {"terminated": {"exitCode": code}}
                codes = [state.get("terminated", {}).get("exitCode") for state in states.values()]
                end = "Failed" if any(codes) else "Succeeded"
                await self._report(pod, "Running" if None in codes else end, states)

        for container in spec["containers"]:
            await self._ask(*_run_arguments(pod, container, volumes))
            states[container["name"]] = {"running": {}}
        main = spec["containers"][0]
        self.began.append({entry["name"]: entry.get("value", "") for entry in main["env"]})
        await self._report(pod, "Running", states)
        await asyncio.gather(*map(run, spec["containers"]))

    def _empty_dir(self) -> str:
        folder = tempfile.mkdtemp(dir=self._folder)
        Path(folder).chmod(0o777)
        return folder

    async def _ask(self, *words: str) -> str:
        return await asyncio.to_thread(self._podman.ask, *words)

    async def _spawn(self, *words: str) -> asyncio.subprocess.Process:
        async with self._spawning:
            return await asyncio.create_subprocess_exec(
                *self._podman.command(*words),
                env=self._podman.environment,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
            )

    async def _follow(self, pod: dict[str, Any], container: str, deleted: asyncio.Event) -> int:
        """Collect a container's log until it has ended, and return its exit status."""
        name, log = (
            f"{pod['metadata']['name']}-{container}",
            self._logs.logs[pod["metadata"]["name"], container],
        )

        async def terminate() -> None:
            await deleted.wait()
            await self._ask("stop", f"--time={pod['spec']['terminationGracePeriodSeconds']}", name)

        terminating, process = (
            asyncio.create_task(terminate()),
            await self._spawn("logs", "-f", name),
        )
        try:
            assert process.stdout
            while part := await process.stdout.read(65_536):
                log.write(part)
            return int(await self._ask("wait", name))
        finally:
            terminating.cancel()
            log.write(b"")
            with suppress(ProcessLookupError):
                process.kill()
            await process.communicate()

    def _serve_exec(self, request: BaseHTTPRequestHandler) -> None:
        """Serve `/exec/NAMESPACE/POD/CONTAINER` as a WebSocket, which the API server passes on."""
        url = urlsplit(request.path)
        query, name = parse_qs(url.query), "-".join(url.path.split("/")[3:])
        request.protocol_version = "HTTP/1.1"
        request.send_response(101)
        request.send_header("Connection", "Upgrade")
        request.send_header("Upgrade", "websocket")
        request.send_header(
            "Sec-WebSocket-Accept", accept_key(request.headers["Sec-WebSocket-Key"])
        )
        request.send_header("Sec-WebSocket-Protocol", request.headers["Sec-WebSocket-Protocol"])
        request.end_headers()
        options = ["--interactive"] if "input" in query else []
        command = self._podman.command("exec", *options, name, *query["command"])
        pipes: dict[str, Any] = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
        with subprocess.Popen(command, env=self._podman.environment, bufsize=0, **pipes) as process:
            _ExecSession(request, process).serve()


class _ExecSession:
    """Connects a process to the channels of `v4.channel.k8s.io`."""

    def __init__(self, request: BaseHTTPRequestHandler, process: subprocess.Popen[bytes]):
        self._request, self._process = request, process

    def serve(self) -> None:
        threading.Thread(target=self._pass_input, daemon=True).start()
        try:
            assert self._process.stdout
            assert self._process.stderr
            self._send(1, b"")
            while data := self._process.stdout.read(32_768):
                self._send(1, data)
            self._send(2, self._process.stderr.read())
            code = self._process.wait()
            failure = {"status": "Failure", "message": f"command terminated with exit code {code}"}
            self._send(3, json.dumps(failure if code else {"status": "Success"}).encode())
        finally:
            self._process.kill()

    def _send(self, channel: int, data: bytes) -> None:
        frame = Frame(Opcode.BINARY, bytes([channel]) + data)
        self._request.wfile.write(frame.serialize(mask=False))

    def _pass_input(self) -> None:
        protocol = Protocol(Side.SERVER)
        assert self._process.stdin
        with suppress(OSError, ValueError), self._process.stdin as stdin:
            while data := self._request.connection.recv(65_536):
                protocol.receive_data(data)
                for frame in protocol.events_received():
                    assert isinstance(frame, Frame)
                    stdin.write(frame.data[1:])


def _run_arguments(pod: dict[str, Any], container: Any, volumes: dict[str, str]) -> list[str]:
    env = {entry["name"]: entry.get("value", "") for entry in container.get("env", ())}

    def expanded(text: str) -> str:
        return re.sub(
            r"\$\$|\$\((\w+)\)",
            lambda found: env.get(found[1], found[0]) if found[1] else "$",
            text,
        )

    security = pod["spec"].get("securityContext", {}) | container.get("securityContext", {})
    return [
        *("run", "--detach", f"--name={pod['metadata']['name']}-{container['name']}"),
        f"--network={'host' if pod['spec'].get('hostNetwork') else 'none'}",
        *([f"--user={security['runAsUser']}"] if "runAsUser" in security else []),
        *(["--read-only"] if security.get("readOnlyRootFilesystem") else []),
        *(f"--env={name}={expanded(value)}" for name, value in env.items()),
        *(
            f"--volume={volumes[mount['name']]}:{mount['mountPath']}"
            for mount in container.get("volumeMounts", ())
        ),
        f"--entrypoint={json.dumps([*map(expanded, container['command'])])}",
        container["image"],
        *map(expanded, container.get("args", ())),
    ]
