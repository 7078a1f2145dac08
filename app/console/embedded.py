"""The embedded node: a child process that runs for as long as the console does.

It is a process rather than a thread, so that page reruns never delay a job. If the default ports
are in use, the node takes the next free ones and the console connects to it there, so that a first
start does not fail.
"""

from __future__ import annotations

import os
import subprocess
import sys
import threading
from pathlib import Path
from typing import Final

import httpx

from app.client.connection import connection_options
from app.config.environment import DEFAULT_NODE_URL, node_environment, use_node
from app.config.generated import generated_settings
from app.config.load import HttpServerSettings, load_config
from app.config.sections import ClusterSettings
from app.node.datadir import default_backup_folders, running_node_address
from app.node.ports import free_ports
from engine.core.errors import InvalidDocument
from engine.core.extras import missing_extra
from engine.core.program import program
from engine.core.system.processes import exit_with_parent

STARTUP_TIMEOUT_S: Final = 30.0
STOP_TIMEOUT_S: Final = 20.0
POLL_INTERVAL_S: Final = 1.0
"""Interval between checks of the node, and delay before restarting it after it exits."""
RESTART_DELAY_MAX_S: Final = 60.0
"""Longest delay before restarting a node that never became healthy."""


class EmbeddedNode:
    """Starts and supervises the node for a data directory, or uses one already running.

    If another console started the node and then exits, this console restarts the node. While there
    is no local data directory, a node that responds at the default address is used as it is.

    Args:
        root: the base directory for a relative `cluster.data_dir`.
        console_url: the URL that notifications link to, unless `notifications.console_url` is set.
    """

    def __init__(self, root: Path, console_url: str = ""):
        self._root = root
        self._console_url = console_url
        self._backup_folders: tuple[Path, ...] = ()
        self._address = ""
        self._http = HttpServerSettings()
        self._settled = threading.Event()
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._supervise, name="embedded-node", daemon=True)

    def start(self) -> None:
        """Start or find the node, and wait until it is healthy or has failed to start."""
        self._thread.start()
        self._settled.wait(STARTUP_TIMEOUT_S)

    def request_stop(self) -> None:
        """Begin to stop the node if this console started it, and never restart it."""
        self._stopping.set()
        self._settled.set()

    def stop(self) -> None:
        """Stop the node if this console started it, and wait until it has exited."""
        self.request_stop()
        self._thread.join(STOP_TIMEOUT_S + POLL_INTERVAL_S)

    def _supervise(self) -> None:
        """Keep a node running until the console exits. The child process ends with this thread."""
        try:
            data_dir = self._root / load_config(opens_data=True).cluster.data_dir
            generated = generated_settings(data_dir)
            config = load_config(generated=generated)
        except InvalidDocument as error:
            self._give_up(f"cannot start a node: {error}")
            return
        if (missing_reason := missing_extra("node")) is not None:
            self._give_up(
                f"cannot start a node: {missing_reason}; to use a remote one, set CHRONOS_URL"
            )
            return
        self._http = config.server.http
        self._console_url = config.notifications.console_url or self._console_url
        http, raft = self._http.address, config.cluster.raft.address
        if not data_dir.exists() and is_healthy_node(self._http.url()):
            self._connect_to(self._http.url(), "where it was already running")
            return
        try:
            data_dir.mkdir(mode=0o700, parents=True, exist_ok=True)
        except OSError as error:
            refused = f"{data_dir} cannot be created: {(error.strerror or '').lower()}"
            self._give_up(
                f"cannot start a node: {refused}; choose another directory with --data-dir"
            )
            return
        self._backup_folders = backup_folders_for(config.cluster, data_dir)
        pause_s = POLL_INTERVAL_S
        while not self._stopping.is_set():
            running_address = running_node_address(data_dir)
            if running_address is None:
                # After `chronos init`, other machines rely on the addresses.
                addresses = [http, raft] if generated else free_ports(http) + free_ports(raft)
                worked = self._run(data_dir, *addresses)
                pause_s = POLL_INTERVAL_S if worked else min(2 * pause_s, RESTART_DELAY_MAX_S)
            elif running_address != self._address and is_healthy_node(running_address):
                self._connect_to(running_address, f"which is already running on {data_dir}")
            self._stopping.wait(pause_s)

    def _run(self, data_dir: Path, http: str, raft: str) -> bool:
        """Run the node until it or the console exits, and return whether it was ever healthy."""
        url = self._http.url(http)
        use_node(url)  # set early, because another program may be at the default address
        data_dir.mkdir(mode=0o700, parents=True, exist_ok=True)
        log_file = data_dir / "node.log"
        parent = os.getpid()
        command = program("app.cli.serve", "serve", "--data-dir", str(data_dir))
        with log_file.open("ab") as log:
            process = subprocess.Popen(
                [*command, "--http", http, "--raft", raft],
                env=node_environment(self._console_url, self._backup_folders),
                stdout=log,
                stderr=log,
                preexec_fn=lambda: exit_with_parent(parent),  # noqa: PLW1509  # one prctl call, no locks
            )
        self._address = ""
        while process.poll() is None and not self._stopping.wait(
            POLL_INTERVAL_S if self._address else 0.1
        ):
            if not self._address and is_healthy_node(url):
                self._connect_to(url, f"with data and log in {data_dir}")
        worked, self._address = bool(self._address), ""
        process.terminate()
        try:
            process.wait(STOP_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
        if not self._stopping.is_set():
            self._give_up(f"the node exited with code {process.returncode}: see {log_file}")
        return worked

    def _give_up(self, reason: str) -> None:
        """Let the console start without a node, and print the reason."""
        self._settled.set()
        print_notice(reason)

    def _connect_to(self, address: str, detail: str) -> None:
        """Point the console's pages at the node's address, and print it in the terminal."""
        self._address, url = address, url_of(address)
        use_node(url)
        self._settled.set()
        print_notice(f"the node is at {url}, {detail}")
        if url != DEFAULT_NODE_URL:
            print_notice(f"to use chronosctl with this node, set CHRONOS_URL={url}")


def backup_folders_for(settings: ClusterSettings, data_dir: Path) -> tuple[Path, ...]:
    """Return the configured backup folders, or else a folder beside the data directory.

    It is not inside the data directory, so that deleting or restoring that leaves the backups.
    """
    data_dir = data_dir.resolve()
    if "backup_folders" in settings.model_fields_set or not os.access(data_dir.parent, os.W_OK):
        return settings.backup_folders
    return default_backup_folders(data_dir)


def print_notice(text: str) -> None:
    """Print a one-line notice in the console's terminal."""
    sys.stderr.write(f"  Chronos: {text}\n")


def url_of(address: str) -> str:
    """Convert a node address (`host:port` for plain HTTP, or else a URL) to a URL."""
    return address if "://" in address else f"http://{address}"


def is_healthy_node(address: str) -> bool:
    """Return whether a healthy Chronos node, not just any server, responds at an address."""
    url = url_of(address)
    try:
        body = httpx.get(f"{url}/health", timeout=2, **connection_options(url)).json()
    except httpx.HTTPError, ValueError:
        return False
    data = body.get("data") if isinstance(body, dict) else None
    return isinstance(data, dict) and data.get("status") == "healthy" and "node_id" in data
