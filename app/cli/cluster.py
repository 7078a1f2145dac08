"""The `chronos cluster` command, which runs a local three-node demo cluster and console."""

from __future__ import annotations

import os
import secrets
import signal
import subprocess
from pathlib import Path
from typing import Final

import typer

from app.config.data_home import claim_data_dir
from app.config.load import Config, load_config
from app.node.ports import free_ports
from engine.core.errors import InvalidDocument
from engine.core.program import program
from engine.raft.membership import read_membership

NODES: Final = 3


def node_command(number: int, folder: Path, http: list[str], raft: list[str]) -> list[str]:
    """Return the command line for node `number` (from 0), given all nodes' addresses."""
    command = program("app.cli.serve", "serve", "--node-id", f"chronos-{number + 1}")
    command += ["--data-dir", str(folder), "--http", http[number], "--raft", raft[number]]
    for peer in (*raft[:number], *raft[number + 1 :]):
        command += ["--peer", peer]
    return command


def node_environment(config: Config) -> dict[str, str]:
    """Return the nodes' environment, with a random Raft secret if they have none.

    It encrypts their traffic, and keeps the nodes of other local clusters out.
    """
    environment = dict(os.environ)
    if not config.cluster.raft.secret:
        environment["CHRONOS_CLUSTER__RAFT__SECRET"] = secrets.token_urlsafe()
    return environment


def cluster() -> None:
    """Run a three-node cluster and the web console on this machine, to try out Chronos.

    To see a failover, stop a node with `kill -9` and watch the Nodes page.
    """
    http, raft = free_ports("127.0.0.1:8080", NODES), free_ports("127.0.0.1:7000", NODES)
    try:
        folders = [claim_data_dir(f"cluster-{number + 1}") for number in range(NODES)]
    except InvalidDocument as error:
        typer.echo(f"chronos: {error}", err=True)
        raise typer.Exit(1) from None
    stored = [read_membership(folder / "raft").address for folder in folders]
    raft = stored if all(stored) else raft  # members are known by their addresses
    config = load_config(generated={})  # these nodes do not use the default data directory
    urls = [config.server.http.url(address) for address in http]
    environment = node_environment(config)
    processes = []
    for number, folder in enumerate(folders):
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        command = node_command(number, folder, http, raft)
        with (folder / "node.log").open("ab") as log:
            node = subprocess.Popen(command, env=environment, stdout=log, stderr=log)
        typer.echo(f"chronos-{number + 1} is pid {node.pid}, at {urls[number]}, in {folder}")
        processes.append(node)
    console = subprocess.Popen(program("app.cli.serve", "console", "--url", urls[0]))
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        console.wait()
    except KeyboardInterrupt:
        pass  # the terminal sends Ctrl-C to the child processes too
    finally:
        for process in (console, *processes):
            process.terminate()
        for process in (console, *processes):
            process.wait()
