"""Nodes and workers that `chronos init` and `chronos join` start, as processes on loopback."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Self

from tests.kit.cluster import PATIENCE_S, ROOT, SERVE, Node, free_ports, wait_for


@dataclass
class Machine(Node):
    """A node or worker with a home folder of its own. `start` repeats its last command line."""

    arguments: tuple[str, ...] = ()
    headers: dict[str, str] = field(default_factory=dict)
    """The administrator's session, which the machines of a `Site` share."""
    scheme: str = "https"

    @property
    def url(self) -> str:
        return f"{self.scheme}://{self.http}"

    @property
    def home(self) -> Path:
        return self.data_dir.parent

    def run(self, *arguments: str) -> Self:
        """Start `chronos` with these arguments and this machine's data directory."""
        self.arguments = (*arguments, "--data-dir", str(self.data_dir))
        return self.start()

    def init(self, *flags: str) -> Self:
        """Run `chronos init`, wait for its instructions, and log in."""
        self.run("init", *self.identity(), *flags).wait_for_output("To add ")
        if (file := self.data_dir / "admin-password").exists():
            self.log_in(file.read_text().strip())
        return self

    def join(self, token: str, *flags: str) -> Self:
        """Start `chronos join` without waiting. Follow it with `wait_until_healthy` or `wait`."""
        identity = self.identity() if token.startswith("node") else ("--name", self.name)
        return self.run("join", token, *identity, *flags)

    def identity(self) -> tuple[str, ...]:
        return "--node-id", self.name, "--http", self.http, "--raft", self.raft

    def start(self) -> Self:
        assert self.process is None
        self.home.mkdir(parents=True, exist_ok=True)
        variables = {
            "XDG_CONFIG_HOME": str(self.home / "config"),
            "XDG_DATA_HOME": str(self.home / "share"),
        }
        with (self.home / "output.log").open("wb") as log:
            if self.forks and self.source == ROOT:
                variables |= self.environment
                self.process = self.forks.start(SERVE[0], list(self.arguments), log, **variables)
            else:
                command = [sys.executable, "-m", *SERVE, *self.arguments]
                self.process = subprocess.Popen(
                    command, cwd=self.source, env=os.environ | variables, stdout=log, stderr=log
                )
        return self

    def wait(self) -> int:
        """Wait until the command exits, and return its exit code."""
        assert self.process is not None
        code, self.process = self.process.wait(PATIENCE_S), None
        return code

    def wait_until_healthy(self) -> Self:
        wait_for(lambda: self._is_running() and self.healthy(), what=f"{self.name} is healthy")
        return self

    def wait_for_output(self, text: str) -> None:
        wait_for(lambda: self._is_running() and text in self.log(), what=f"{self.name}: {text}")

    def _is_running(self) -> bool:
        assert self.process is not None
        assert self.process.poll() is None, self.log()
        return True

    def log(self) -> str:
        """Return the output of the latest command."""
        return (self.home / "output.log").read_text(errors="replace")

    def log_in(self, password: str) -> None:
        login = {"user": "admin", "password": password}
        session = self.wait_until_healthy().request("POST", "/api/v1/auth/login", json=login)
        self.headers["Authorization"] = f"Bearer {session['token']}"

    def request(self, method: str, path: str, **how: Any) -> Any:
        return super().request(method, path, headers=self.headers | how.pop("headers", {}), **how)

    def printed_token(self, role: str = "node") -> str:
        """Return the token that `chronos init` printed."""
        return str(re.findall(rf"chronos join ({role}\.\S+)", self.log())[0])

    def create_token(self, role: str = "node", ttl: str = "24h") -> str:
        options = {"role": role, "ttl": ttl}
        return str(self.request("POST", "/api/v1/cluster/tokens", json=options)["token"])

    def voters(self) -> set[str]:
        return {node["node_id"] for node in self.status()["nodes"] if node["voter"]}


@dataclass
class Site:
    """The machines of one cluster."""

    folder: Path
    machines: list[Machine] = field(default_factory=list)
    headers: dict[str, str] = field(default_factory=dict)

    def machine(self, name: str) -> Machine:
        """Return a new machine with free ports and no data. Its name need not be unique."""
        http, raft = (f"127.0.0.1:{port}" for port in free_ports(2))
        data_dir = self.folder / f"{len(self.machines)}-{name}" / "data"
        self.machines.append(Machine(name, data_dir, http, raft, headers=self.headers))
        return self.machines[-1]


@contextmanager
def open_site(folder: Path) -> Iterator[Site]:
    """Yield a site, and kill its processes afterwards."""
    site = Site(folder)
    try:
        yield site
    finally:
        for machine in site.machines:
            if machine.process is not None:
                machine.process.kill()
                machine.wait()
