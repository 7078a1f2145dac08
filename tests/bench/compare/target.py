"""Controls the Go server that receives the jobs' requests and records when they arrive."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime
from pathlib import Path
from typing import Any, NamedTuple

from engine.core.authorities import trusted_certificates
from tests.bench.compare.build import go_program, scratch_folder


class Arrival(NamedTuple):
    """One request. Times are Unix times in seconds."""

    path: str
    scheduled: float
    at: float


class Target:
    """A running target."""

    def __init__(self, process: subprocess.Popen[str], certificate: Path):
        self._process = process
        self._urls: list[str] = self._read()
        # Clients also load the system's authorities, as they would in production.
        certificate.write_text(trusted_certificates(certificate))
        self.client_environment = {"SSL_CERT_FILE": str(certificate)}

    def url(self, job: int) -> str:
        """Return a job's own URL. Consecutive jobs have different hosts, if there are several."""
        return f"{self._urls[job % len(self._urls)]}/j/{job}"

    def count(self) -> int:
        """Return the number of requests received."""
        return int(self._query("count"))

    def arrivals(self) -> list[Arrival]:
        """Return the requests received, in order."""
        return [
            Arrival(
                row["path"],
                datetime.fromisoformat(row["scheduled"]).timestamp(),
                row["micros"] / 1e6,
            )
            for row in self._query("arrivals")
            if row["path"].startswith("/j/")
        ]

    def _query(self, command: str) -> Any:
        print(command, file=self._process.stdin, flush=True)
        return self._read()

    def _read(self) -> Any:
        assert self._process.stdout is not None
        line = self._process.stdout.readline()
        assert line, "the target has exited"
        return json.loads(line)


@contextmanager
def running_target(protocol: str = "http", hosts: int = 1) -> Iterator[Target]:
    """Start a target. The protocol is `http`, `https` (with HTTP/2) or `https-http1`."""
    with scratch_folder() as folder:
        certificate = Path(folder, "authorities.pem")
        command = [str(go_program()), "target", protocol, str(hosts), str(certificate)]
        pipe = subprocess.PIPE
        with subprocess.Popen(command, stdin=pipe, stdout=pipe, text=True) as process:
            yield Target(process, certificate)
