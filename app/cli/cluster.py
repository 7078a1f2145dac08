"""`chronos cluster`: three nodes on loopback and the console on top, for looking and for trying."""

from __future__ import annotations

import os
import secrets
import signal
import subprocess
from pathlib import Path
from typing import Final

import typer

from app.config import Config, load_config
from app.ports import free_ports
from engine.core.program import program

DATA: Final = Path("data/var")
NODES: Final = 3


def node_command(number: int, http: list[str], raft: list[str]) -> list[str]:
    """The command line of node `number` (from 0) of a cluster, by the addresses of all nodes."""
    command = program("app.cli.serve", "serve", "--node-id", f"chronos-{number + 1}")
    command += ["--data-dir", str(_folder(number)), "--http", http[number], "--raft", raft[number]]
    for peer in (*raft[:number], *raft[number + 1 :]):
        command += ["--peer", peer]
    return command


def node_environment(config: Config) -> dict[str, str]:
    """The nodes' environment, with a random Raft secret if they run commands and have none.

    Without a secret, another user of the machine could pose as a member and have commands run.
    """
    environment = dict(os.environ)
    if config.dispatcher.runs_commands and not config.cluster.raft.secret:
        environment["CHRONOS_CLUSTER__RAFT__SECRET"] = secrets.token_urlsafe()
    return environment


def cluster() -> None:
    """Run three nodes on this machine and the console on top, to look and to try.

    End one with `kill -9`, and watch the Cluster page.
    """
    http, raft = free_ports("127.0.0.1:8080", NODES), free_ports("127.0.0.1:7000", NODES)
    config = load_config()
    urls = [config.server.http.url(address) for address in http]
    environment = node_environment(config)
    processes = []
    for number in range(NODES):
        folder = _folder(number)
        folder.mkdir(parents=True, exist_ok=True)
        command = node_command(number, http, raft)
        with (folder / "node.log").open("ab") as log:
            node = subprocess.Popen(command, env=environment, stdout=log, stderr=log)
        typer.echo(f"chronos-{number + 1} is pid {node.pid}, at {urls[number]}, in {folder}")
        processes.append(node)
    console = subprocess.Popen(program("app.cli.serve", "console", "--url", urls[0]))
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        console.wait()
    except KeyboardInterrupt:
        pass  # from the terminal, which tells the others too
    finally:
        for process in (console, *processes):
            process.terminate()
        for process in (console, *processes):
            process.wait()


def _folder(number: int) -> Path:
    return DATA / f"cluster-{number + 1}"
