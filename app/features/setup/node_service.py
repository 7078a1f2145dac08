"""Sets up a node, and optionally a worker beside it, for `--service`."""

from __future__ import annotations

import dataclasses
import re
import shlex
from pathlib import Path

import typer

from app.cli.logins import save_default_url
from app.config.certificates import renew_certificate
from app.config.environment import machine_name
from app.config.generated import CA_KEY, read_generated, write_generated
from app.features.setup.node_setup import NodeOptions, check_other_cluster, init_node, join_node
from app.features.setup.protocol import Token
from app.features.setup.service_config import ServiceConfig, system_path
from app.features.setup.systemd import SystemService
from app.features.setup.welcome import REQUEST, RESPONSE, login_text
from app.features.setup.worker_setup import WorkerSetup


def install_node(
    options: NodeOptions, token: Token | None, worker: WorkerSetup | None, *, replace: bool = False
) -> None:
    """Create a cluster or join that of the token, and return once the services are ready."""
    # A repeated installation keeps the data directory of the first.
    if stored := not options.data_dir and ServiceConfig.of_node().get("cluster.data_dir"):
        options = dataclasses.replace(options, data_dir=Path(str(stored)))
    cluster = options.load(options.new_settings()).cluster
    is_chosen = "data_dir" in cluster.model_fields_set
    data_dir = cluster.data_dir.absolute() if is_chosen else system_path("var/lib/chronos")
    options = dataclasses.replace(options, data_dir=data_dir)
    arguments = (options, token and token.cluster_id, *(["--voter"] if options.is_voter else []))
    node = SystemService("chronos", data_dir, options.config, arguments)
    installed = dataclasses.replace(options, config=node.config.path)
    is_worker_ready = worker is None or worker.is_ready()
    # Nothing has changed, and no earlier installation was interrupted.
    if is_worker_ready and node.is_current() and not (data_dir / REQUEST).exists():
        typer.echo(login_text(installed.load(None)), err=True)
        return
    if not (token or is_chosen):
        check_other_cluster(options.load(options.new_settings()), "*")
    with node.reinstall():
        if token:
            join_node(installed, token, replace=replace)
        else:
            init_node(installed, machine_name())
        config = installed.load(None)
        if (data_dir / CA_KEY).exists():
            renew_certificate(config)
        # The service has no terminal, so it reads a request from one file and replies in another.
        (data_dir / RESPONSE).unlink(missing_ok=True)
        write_generated(data_dir / REQUEST, {"init": not token, "worker": bool(worker)})
    node.wait_for(data_dir / RESPONSE)
    response = read_generated(data_dir / RESPONSE)
    for name in (REQUEST, RESPONSE):
        (data_dir / name).unlink()
    # The printed command for the next node gets the same worker options as this one.
    flags = ["--worker", *(["--users", worker.users] if worker.users else [])] if worker else []
    text = re.sub(
        r"join node\..*", lambda line: shlex.join(line[0].split() + flags), response["text"]
    )
    typer.echo(text, err=True)
    save_default_url(config.server.http.url())
    if worker:
        worker.install(Token.parse(response["token"]), config.cluster.node_id, replace=replace)
