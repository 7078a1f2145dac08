"""The embedded node: a child process that lives as long as the console.

A process and not a thread, so that page reruns never cost a fire its punctuality. A first start
must not fail for a port: where the usual ones are taken, the node gets the next that are free, and
the console is its client there.
"""

from __future__ import annotations

import ctypes
import os
import signal
import subprocess
import sys
import threading
from pathlib import Path
from typing import Final

import httpx

from app.client.reaching import reaching
from app.config import HttpServerSettings, load_config
from app.datadir import holder
from app.environment import USUAL_URL, node_environment, use_node
from app.ports import free_ports
from engine.core.errors import InvalidDocument
from engine.core.extras import lacks
from engine.core.program import program

HEALTHY_S: Final = 30.0
STOP_S: Final = 20.0
PAUSE_S: Final = 1.0
"""Between two looks at the node, and before one that ended is started again."""
PAUSE_S_MAX: Final = 60.0
"""Before one is started again that never answered."""
_PR_SET_PDEATHSIG: Final = 1


class EmbeddedNode:
    """The node of a data directory: started by this console, or by another that runs beside it.

    When the other console ends, and its node with it, this one starts it again. A node that
    answers at the usual address is used as it is while there is no data directory here.

    Args:
        root: where a relative `cluster.data_dir` begins.
        console_url: where notifications link to, unless `notifications.console_url` is set.
    """

    def __init__(self, root: Path, console_url: str = ""):
        self._root = root
        self._console_url = console_url
        self._address = ""
        self._http = HttpServerSettings()
        self._settled = threading.Event()
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._keep, name="embedded-node", daemon=True)

    def start(self) -> None:
        """Start or find the node, and wait until it is healthy or cannot be."""
        self._thread.start()
        self._settled.wait(HEALTHY_S)

    def stop(self) -> None:
        """End the node if this console started it."""
        self._stopping.set()
        self._thread.join(STOP_S + PAUSE_S)

    def _keep(self) -> None:
        """Have a node until the console ends. The child lives no longer than this thread."""
        try:
            config = load_config()
        except InvalidDocument as error:
            self._give_up(f"no node: {error}")
            return
        if (lacking := lacks("node")) is not None:
            self._give_up(f"no node: {lacking}; to use one that runs elsewhere, set CHRONOS_URL")
            return
        self._http = config.server.http
        self._console_url = config.notifications.console_url or self._console_url
        http, raft = self._http.address, config.cluster.raft.address
        data_dir = self._root / config.cluster.data_dir
        if not data_dir.exists() and answers(self._http.url()):
            self._use(self._http.url(), "which answers there")
            return
        try:
            data_dir.mkdir(mode=0o700, parents=True, exist_ok=True)
        except OSError as error:
            refused = f"no node: {data_dir} cannot be made: {(error.strerror or '').lower()}"
            self._give_up(f"{refused}; name another folder with --data-dir")
            return
        pause_s = PAUSE_S
        while not self._stopping.is_set():
            other = holder(data_dir)
            if other is None:
                worked = self._run(data_dir, *free_ports(http), *free_ports(raft))
                pause_s = PAUSE_S if worked else min(2 * pause_s, PAUSE_S_MAX)
            elif other != self._address and answers(other):
                self._use(other, f"which runs already on {data_dir}")
            self._stopping.wait(pause_s)

    def _run(self, data_dir: Path, http: str, raft: str) -> bool:
        """Run the node until it or the console ends; whether it ever answered."""
        url = self._http.url(http)
        use_node(url)  # before it answers: another program may at the usual address
        data_dir.mkdir(parents=True, exist_ok=True)
        log_file = data_dir / "node.log"
        parent = os.getpid()
        command = program("app.cli.serve", "serve", "--data-dir", str(data_dir))
        with log_file.open("ab") as log:
            process = subprocess.Popen(
                [*command, "--http", http, "--raft", raft],
                env=node_environment(self._console_url),
                stdout=log,
                stderr=log,
                preexec_fn=lambda: _die_with(parent),  # noqa: PLW1509  # one prctl call, no lock taken
            )
        self._address = ""
        while process.poll() is None and not self._stopping.wait(PAUSE_S if self._address else 0.1):
            if not self._address and answers(url):
                self._use(url, f"with data and log in {data_dir}")
        worked, self._address = bool(self._address), ""
        process.terminate()
        try:
            process.wait(STOP_S)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
        if not self._stopping.is_set():
            self._give_up(f"the node ended with exit code {process.returncode}: see {log_file}")
        return worked

    def _give_up(self, why: str) -> None:
        """Let the console start without a node, and say why."""
        self._settled.set()
        say(why)

    def _use(self, address: str, which: str) -> None:
        """Have the pages ask there, and say so where the console was started."""
        self._address, url = address, url_of(address)
        use_node(url)
        self._settled.set()
        say(f"the node is at {url}, {which}")
        if url != USUAL_URL:
            say(f"chronosctl finds it by CHRONOS_URL={url}")


def say(text: str) -> None:
    """One line in the terminal of the console."""
    sys.stderr.write(f"  Chronos: {text}\n")


def url_of(address: str) -> str:
    """The URL of a node that says `host:port` where it speaks plain HTTP, and else its URL."""
    return address if "://" in address else f"http://{address}"


def answers(address: str) -> bool:
    """Whether a healthy Chronos node, not just any server, is there."""
    url = url_of(address)
    try:
        answer = httpx.get(f"{url}/health", timeout=2, **reaching(url)).json()
    except (httpx.HTTPError, ValueError):
        return False
    data = answer.get("data") if isinstance(answer, dict) else None
    return isinstance(data, dict) and data.get("status") == "healthy" and "node_id" in data


def _die_with(parent: int) -> None:
    """Have the kernel end this process when its parent's thread of start ends (Linux)."""
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, signal.SIGTERM)
    if os.getppid() != parent:  # it died before we asked
        os.kill(os.getpid(), signal.SIGTERM)
