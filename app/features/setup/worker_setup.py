"""Prepares a worker's data directory and service for `chronos join`."""

from __future__ import annotations

import dataclasses
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import typer

from app.auth.keys import digest, new_key_secret
from app.cli.logins import default_url, save_default_url
from app.client.connection import save_authority
from app.config import generated
from app.config.environment import machine_name
from app.config.generated import COMMAND_MODES, nested, read_generated, write_generated
from app.config.load import WORKER_SECTION, load_config, worker_data_dir
from app.config.sections import CommandSettings
from app.features.setup.client import own_authority, request_join
from app.features.setup.protocol import SetupError, Token
from app.features.setup.service_config import ServiceConfig, system_path
from app.features.setup.systemd import SystemService
from app.features.workers.agent.journal import Journal
from app.features.workers.agent_cli import parse_labels
from app.node import datadir

USERS: Final = "dispatcher.commands.users"
MEMBERS: Final = "nodes.txt"
"""The file in which a worker stores the nodes' URLs, once it has registered."""


@dataclass(frozen=True)
class WorkerSetup:
    """The command-line options that describe a worker, and the installation of its service."""

    data_dir: Path
    config: Path | None = None
    name: str | None = None
    labels: list[str] | None = None
    commands: str | None = None
    users: str | None = None

    def allowed_commands(self) -> CommandSettings:
        """Validate the options, and return how the worker would run commands."""
        parse_labels(self.labels or [])
        stored = {COMMAND_MODES: "host"} | read_generated(self.data_dir / generated.SETTINGS)
        flags = nested({COMMAND_MODES: self.commands, USERS: self.users})
        config = load_config(self.config, flags, generated=stored, for_worker=True)
        return config.dispatcher.commands

    def _service(self) -> SystemService:
        users, file = self.allowed_commands().users, ServiceConfig.of_worker()
        if file.get(WORKER_SECTION):
            users += dataclasses.replace(self, config=file.path).allowed_commands().users
        user = "root" if users else ""
        return SystemService("chronos-worker", self.data_dir, self.config, self, user)

    def is_ready(self) -> bool:
        """Return whether the service is running with these options, and has registered."""
        return self._service().is_current() and (self.data_dir / MEMBERS).exists()

    def _is_member(self, token: Token, name: str) -> bool:
        """Return whether the service is running in a token's cluster, and knows one of its URLs."""
        stored, members = read_generated(self.data_dir / generated.WORKER), self.data_dir / MEMBERS
        return (
            (stored.get("cluster_id"), stored.get("name")) == (token.cluster_id, name)
            and members.exists()
            and not {*stored["urls"], *members.read_text("utf-8").split()}.isdisjoint(token.urls)
            and self._service().is_running()
        )

    def install(self, token: Token, node_name: str = "", *, replace: bool) -> None:
        """Join, and wait until the service has registered. Beside a node, use that node's name."""
        file, members = self.data_dir / generated.WORKER, self.data_dir / MEMBERS
        service, stored = self._service(), read_generated(file)
        if not (self.is_ready() and stored.get("cluster_id") == token.cluster_id):
            name = self.name or stored.get("name") or node_name or machine_name()
            labels = [f"host={name}", *(self.labels or stored.get("labels") or ())]
            options = dataclasses.replace(
                self, config=service.config.path, name=name, labels=list(dict.fromkeys(labels))
            )
            # With another key, the worker could not take over the running commands.
            keeps_key = not replace and self._is_member(token, name)
            with service.reinstall():
                join_worker(options, token, replace=replace, keeps_key=keeps_key)
                stored = read_generated(file)
                if members.exists():  # keep its URLs, and wait for the worker to write it again
                    urls = dict.fromkeys([*stored["urls"], *members.read_text("utf-8").split()])
                    write_generated(file, stored | {"urls": list(urls)})
                    members.unlink()
            service.wait_for(members)
        typer.echo(f"The worker {stored['name']} is running as {service.name}.service", err=True)
        if not (node_name or default_url()):
            authority = self.data_dir / generated.CA_CERTIFICATE
            for url in stored["urls"] if authority.exists() else ():
                save_authority(url, authority.read_text("utf-8"))
            save_default_url(",".join(stored["urls"]))


def service_data_dir() -> Path:
    """Return the data directory of the worker's service, unless a flag names one."""
    return worker_data_dir(ServiceConfig.of_worker().path) or system_path("var/lib/chronos-worker")


def join_worker(
    options: WorkerSetup, token: Token, *, replace: bool, keeps_key: bool = False
) -> None:
    """Get an API key unless it is kept or is from this token, and store the worker's options."""
    data_dir = options.data_dir
    worker = read_generated(data_dir / generated.WORKER)
    settings = read_generated(data_dir / generated.SETTINGS)
    if (data_dir / "raft").exists() or "cluster.node_id" in settings:
        raise SetupError(f"{data_dir} belongs to a node; choose another with --data-dir")
    has_other_data = worker.get("cluster_id", token.cluster_id) != token.cluster_id
    if has_other_data and not replace:
        raise SetupError(
            f"{data_dir} holds the data of another cluster; choose another directory with "
            "--data-dir, or set that data aside with --replace"
        )
    allowed = options.allowed_commands()
    name = options.name or worker.get("name") or machine_name()
    Journal(data_dir).close()  # fails if the directory is unwritable or in use
    datadir.hide_from_git(data_dir)
    if not keeps_key and worker.get("token_name") != token.name:
        key, authority = new_key_secret(), own_authority(request_join(token))
        replace = replace or name == worker.get("name")
        response = request_join(token, name=name, key_hash=digest(key), replace=replace)
        if has_other_data:
            typer.echo(
                f"chronos: the previous data is now in {datadir.set_aside(data_dir)}", err=True
            )
        if certificates := response.ca_certificate or authority:
            write_generated(data_dir / generated.CA_CERTIFICATE, certificates)
        worker |= {
            "cluster_id": token.cluster_id,
            "token_name": token.name,
            "urls": response.urls,
            "api_key": key,
        }
    worker |= {"name": name, "labels": options.labels or worker.get("labels")}
    settings[COMMAND_MODES] = allowed.modes
    if options.users is not None:
        settings[USERS] = allowed.users
    write_generated(data_dir / generated.SETTINGS, settings)
    write_generated(data_dir / generated.WORKER, worker)
