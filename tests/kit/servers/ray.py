"""A Ray cluster of one node. `python -m tests.kit.servers.ray` installs it from PyPI."""

from __future__ import annotations

import os
import signal
from contextlib import contextmanager, suppress

import httpx

from engine.core.system.processes import descendants, send
from tests.kit.cluster import free_ports, wait_for
from tests.kit.servers import Server, quick_folder
from tests.kit.servers.pypi import environment

VERSION = "2.61.0"
TOKEN = "s3cr3t-of-the-ray-cluster"
PORT_OPTIONS = (
    "dashboard-port",
    "port",
    "dashboard-agent-listen-port",
    "dashboard-agent-grpc-port",
    "runtime-env-agent-port",
    "metrics-export-port",
    "ray-client-server-port",
)


def programs():
    """Return the folder that has Ray's programs."""
    return environment(f"ray-{VERSION}", (f"ray[default]=={VERSION}",))


class Ray(Server):
    """A head node on loopback, which requires `TOKEN`."""

    def __init__(self, folder):
        *ports, closed_port = free_ports(len(PORT_OPTIONS) + 1)
        self.url = f"http://127.0.0.1:{ports[0]}"
        # Without this file, Ray queries the clouds' metadata services, even with telemetry off.
        (folder / "ray_bootstrap_config.yaml").write_text("max_workers: 0\n")
        variables = {
            "HOME": str(folder),
            "PATH": f"{programs()}:/usr/bin:/bin",
            "RAY_AUTH_MODE": "token",
            "RAY_AUTH_TOKEN": TOKEN,
            "RAY_USAGE_STATS_ENABLED": "0",
            # Despite its name, this makes Ray use the loopback address on any system.
            "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0",
            "RAY_memory_monitor_refresh_ms": "0",  # other tests may fill the memory
            # No other request leaves this machine either.
            **dict.fromkeys(("http_proxy", "https_proxy"), f"http://127.0.0.1:{closed_port}"),
            "no_proxy": "127.0.0.1,localhost",
        }
        command = [
            *(str(programs() / "ray"), "start", "--head", "--block", "--disable-usage-stats"),
            *("--node-ip-address=127.0.0.1", "--dashboard-host=127.0.0.1", f"--temp-dir={folder}"),
            *("--num-cpus=2", "--num-gpus=0", "--object-store-memory=80000000"),
            *(f"--{name}={port}" for name, port in zip(PORT_OPTIONS, ports, strict=True)),
            *("--min-worker-port=0", "--max-worker-port=0"),
        ]
        super().__init__(command, ports[0], folder, variables)

    def get(self, path):
        headers = {"Authorization": f"Bearer {TOKEN}"}
        response = httpx.get(self.url + path, headers=headers, timeout=60, trust_env=False)
        return response.raise_for_status().json()

    def states(self, run):
        """Return the state of each job that was submitted for a run."""
        return [
            job["status"]
            for job in self.get("/api/jobs/")
            if (job["runtime_env"] or {}).get("env_vars", {}).get("CHRONOS_EXECUTION_ID") == run
        ]

    def is_ready(self):
        with suppress(httpx.HTTPError):
            return "Ray runtime started" in (self.folder / "server.log").read_text() and self.get(
                "/api/version"
            )
        return False

    def stop(self, signum=signal.SIGKILL):
        """Stop all of Ray's processes, some of which have process groups of their own."""
        tree = descendants(self._process.pid) if self._process else {}
        super().stop(signum)
        send(tree, signum)
        wait_for(lambda: not any(map(_is_running, tree)), what="the end of Ray's processes")


def _is_running(pid):
    return os.path.exists(f"/proc/{pid}/exe")


@contextmanager
def ray():
    with quick_folder() as folder:  # its sockets need a short path
        server = Ray(folder)
        try:
            server.start()
            wait_for(server.is_ready, what="the start of Ray")
            yield server
        finally:
            server.stop()


if __name__ == "__main__":
    programs()
