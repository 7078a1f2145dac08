"""An HTTPS echo server that negotiates HTTP/2.

It is Hypercorn, in a child process, because Hypercorn leaves sockets unclosed when it stops.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import socket
import ssl
import subprocess
import sys
from pathlib import Path

from hypercorn.asyncio import serve
from hypercorn.config import Config


class Site:
    """Controls the server. Requests under /held wait until they are released."""

    def __init__(self, port: int, files: tuple[Path, Path], versions: list[str]):
        self.url = f"https://127.0.0.1:{port}"
        command: list[str | Path] = [sys.executable, "-P", __file__, str(port), *files, *versions]
        self._process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1
        )
        self._call("listen")

    @property
    def seen(self) -> list[tuple[str, int, str]]:
        """The HTTP version, client port and run ID of each request."""
        return self._call("requests")

    def hold(self, client_port: int) -> None:
        """Hold all requests of one connection."""
        self._call("hold", client_port)

    def release(self) -> None:
        self._call("release")

    def restart(self) -> None:
        """Refuse new connections, finish the requests in progress, and listen again."""
        self._call("restart")

    def close(self) -> None:
        self._process.kill()
        self._process.communicate()

    def _call(self, *command):
        self._process.stdin.write(json.dumps(command) + "\n")
        return json.loads(self._process.stdout.readline())


class _Server:
    def __init__(self, port, certificate, key, *versions):
        self._port, self._config = int(port), Config()
        self._config.bind = [f"127.0.0.1:{port}"]
        self._config.certfile, self._config.keyfile = certificate, key
        self._config.alpn_protocols = list(versions)
        self._config.graceful_timeout = self._config.keep_alive_timeout = 600
        self._requests, self._tasks, self._held_port = [], [], None

    async def run(self):
        while line := await asyncio.to_thread(sys.stdin.readline):
            name, *arguments = json.loads(line)
            sys.stdout.write(json.dumps(await getattr(self, name)(*arguments)) + "\n")
            sys.stdout.flush()

    async def listen(self):
        self._closing, self._released = asyncio.Event(), asyncio.Event()
        self._tasks.append(asyncio.create_task(self._serve()))
        await self._wait_until(listening=True)

    async def restart(self):
        self._closing.set()
        await self._wait_until(listening=False)
        await self.release()
        await self.listen()

    async def requests(self):
        return self._requests

    async def hold(self, client_port):
        self._held_port = client_port

    async def release(self):
        self._released.set()

    async def _serve(self):
        with contextlib.suppress(ssl.SSLError):  # raised when clients have disconnected
            await serve(self, self._config, shutdown_trigger=self._closing.wait)

    async def _wait_until(self, *, listening):
        while True:
            await asyncio.sleep(0.01)
            with socket.socket() as probe:
                if (probe.connect_ex(("127.0.0.1", self._port)) == 0) == listening:
                    return

    async def __call__(self, scope, receive, send):
        if scope["type"] != "http":
            return
        headers, port, released = dict(scope["headers"]), scope["client"][1], self._released
        run = headers[b"x-chronos-execution"].decode()
        self._requests.append((scope["http_version"], port, run))
        body, more = b"", True
        while more:
            part = await receive()
            body, more = body + part.get("body", b""), part.get("more_body", False)
        if port == self._held_port or scope["path"].startswith("/held"):
            await released.wait()
        cookie = (b"set-cookie", headers.get(b"x-api-key", b""))
        await send({"type": "http.response.start", "status": 200, "headers": [cookie]})
        await send({"type": "http.response.body", "body": body})


if __name__ == "__main__":
    asyncio.run(_Server(*sys.argv[1:]).run())
