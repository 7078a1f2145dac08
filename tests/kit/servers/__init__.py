"""Third-party servers as child processes on loopback, which tests kill and restart."""

from __future__ import annotations

import os
import shutil
import signal
import socket
import subprocess
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from importlib import import_module
from pathlib import Path
from pkgutil import iter_modules
from typing import Any, Protocol

from tests.kit.cluster import wait_for

BODY = "{}"
"""The body of every message."""
SECRET, PASSWORD = "broker", "s3cr3t-of-guests"
"""Name and value of the secret that jobs use for servers that need a password."""
Headers = dict[str, str]


@contextmanager
def quick_folder() -> Iterator[Path]:
    """Yield a temporary folder, in memory if possible, since databases sync to disk often."""
    memory = Path("/dev/shm")
    folder = Path(tempfile.mkdtemp(prefix="chronos-", dir=memory if memory.is_dir() else None))
    try:
        yield folder
    finally:
        shutil.rmtree(folder)


class Server:
    """A server process that listens on a loopback port."""

    def __init__(
        self,
        command: Sequence[str],
        port: int,
        folder: Path,
        environment: Mapping[str, str] | None = None,
        user: str | None = None,
    ):
        self.port = port
        self.folder = folder
        self._command = command
        self._user = user
        self._environment = {**os.environ, **(environment or {})}
        self._process: subprocess.Popen[bytes] | None = None

    def start(self) -> Server:
        """Start the server and wait until it listens."""
        self.folder.mkdir(parents=True, exist_ok=True)
        with (self.folder / "server.log").open("ab") as log:
            self._process = subprocess.Popen(
                self._command,
                stdout=log,
                stderr=log,
                cwd=self.folder,
                env=self._environment,
                start_new_session=True,  # some start via a script, so the whole group is killed
                user=self._user,
                group=self._user,
                extra_groups=[] if self._user else None,
            )
        wait_for(self._listens, what=f"{self._command[0]} listens on {self.port}")
        return self

    def _listens(self) -> bool:
        assert self._process is not None
        assert self._process.poll() is None, (self.folder / "server.log").read_text()[-2000:]
        try:
            socket.create_connection(("127.0.0.1", self.port), 1).close()
        except OSError:
            return False
        return True

    def stop(self, signum: signal.Signals = signal.SIGKILL) -> None:
        """Stop the server, with SIGKILL by default."""
        if self._process is not None:
            os.killpg(self._process.pid, signum)
            self._process.wait()
            self._process = None


class Broker(Protocol):
    """A message broker for tests, as created by its module's `broker(folder)`."""

    protocol: str
    """The dispatch protocol by which jobs reach the broker."""

    def start(self) -> None:
        """Start or restart the broker, and wait until it accepts messages."""

    def stop(self, signum: signal.Signals = signal.SIGKILL) -> None:
        """Stop the broker, with SIGKILL by default."""

    def close(self) -> None:
        """Disconnect from the broker and stop it permanently."""

    def options(self) -> dict[str, Any]:
        """Return the dispatch options of a job that publishes to the broker."""

    def count(self) -> int:
        """Return the number of stored messages."""

    def kept(self) -> list[str]:
        """Return the execution ID of each stored message."""

    def publish(self, messages: Sequence[Headers], at_once: int) -> None:
        """Publish messages with these headers and `BODY`, using the client library directly.

        At most `at_once` messages are in flight, and the server confirms each.
        """


def brokers() -> list[Callable[[Path], Broker]]:
    """Return the factory of every broker in this package."""
    modules = [import_module(f"{__name__}.{info.name}") for info in iter_modules(__path__)]
    return [module.broker for module in modules if hasattr(module, "broker")]
