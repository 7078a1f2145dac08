"""The `chronos init` and `chronos join` commands."""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from app.cli.serve import ConfigFile, DataDir, Http, NodeId, Raft, report_errors, serve
from app.config.data_home import WORKER, claim_data_dir
from app.config.generated import CA_KEY
from app.config.load import Config, worker_data_dir
from app.features.setup.protocol import SetupError, Token
from app.features.setup.systemd import require_systemd
from app.features.workers.agent_cli import Commands, Labels, Users, worker
from app.node.terminal_libraries import skip_terminal_libraries

if TYPE_CHECKING:
    from app.features.setup.node_setup import NodeOptions

Host = Annotated[
    str | None,
    typer.Option(
        "--address",
        metavar="HOST",
        help="Host name or IP address at which other machines reach this node.",
    ),
]
NoStart = Annotated[
    bool, typer.Option("--no-start", help="Prepare the data directory, and then exit.")
]
AsService = Annotated[
    bool, typer.Option("--service", help="Install and start a systemd service, and then exit.")
]
WithWorker = Annotated[
    bool, typer.Option("--worker", help="With --service, also install a worker beside the node.")
]


def init(
    address: Host = None,
    data_dir: DataDir = None,
    node_id: NodeId = None,
    http: Http = None,
    raft: Raft = None,
    commands: Commands = None,
    config: ConfigFile = None,
    no_start: NoStart = False,
    service: AsService = False,
    with_worker: WithWorker = False,
    users: Users = None,
) -> None:
    """Create a cluster with TLS and logins, run its first node, and print the join commands.

    An existing single node keeps its jobs and history. Repeat the command to restart the node.
    """
    skip_terminal_libraries()
    from app.features.setup.node_setup import NodeOptions, init_node
    from app.features.setup.welcome import Welcome, trust_text

    with report_errors():
        _check_service_flags(service, with_worker, no_start, users)
        options = NodeOptions(config, data_dir, node_id, address, http, raft, commands)
        if service:
            _install_node(options, None, with_worker, users=users)
            return
        options = options.with_data_claimed()
        settings = init_node(options)
        if no_start:
            typer.echo(trust_text(options.load(None)), nl=False, err=True)
    Welcome.is_requested = True
    _start_node(settings, no_start=no_start)


def join(
    token: Annotated[
        str,
        typer.Argument(
            envvar="CHRONOS_JOIN_TOKEN",
            help="Token from chronos init or chronosctl cluster token create.",
        ),
    ],
    address: Host = None,
    data_dir: DataDir = None,
    name: Annotated[
        str | None,
        typer.Option(
            "--node-id", "--name", help="Name of the node or worker. Defaults to the host name."
        ),
    ] = None,
    http: Http = None,
    raft: Raft = None,
    labels: Labels = None,
    commands: Commands = None,
    config: ConfigFile = None,
    replace: Annotated[
        bool,
        typer.Option(
            "--replace",
            help="Set other data in the directory aside, and take a dead member's name or address.",
        ),
    ] = False,
    awaits_third: Annotated[
        bool,
        typer.Option(
            "--wait-for-third",
            help="Let a second node vote only once a third has joined, so that it may stop safely.",
        ),
    ] = False,
    voter: Annotated[
        bool, typer.Option("--voter", help="Let a second node vote that is waiting for a third.")
    ] = False,
    no_start: NoStart = False,
    service: AsService = False,
    with_worker: WithWorker = False,
    users: Users = None,
) -> None:
    """Join a cluster as a node or as a worker, depending on the token, and keep running.

    Repeat the command to restart the node or worker, even after the token has expired.
    """
    skip_terminal_libraries()
    with report_errors():
        parsed = Token.parse(token)
        _check_service_flags(service, with_worker, no_start, users if parsed.role == "node" else "")
        if parsed.role == "node":
            from app.features.setup.node_setup import NodeOptions, join_node

            if (labels or commands) and not with_worker:
                raise SetupError(
                    "--labels and --commands need a worker token; a node gets the cluster's modes"
                )
            if voter and awaits_third:
                raise SetupError("--voter and --wait-for-third contradict each other; remove one")
            options = NodeOptions(
                config,
                data_dir,
                name,
                address,
                http,
                raft,
                is_voter=voter,
                awaits_third=awaits_third,
            )
            if service:
                _install_node(
                    options,
                    parsed,
                    with_worker,
                    replace=replace,
                    labels=labels,
                    commands=commands,
                    users=users,
                )
            else:
                joined = join_node(options.with_data_claimed(), parsed, replace=replace)
                _start_node(joined, no_start=no_start)
            return
        from app.features.setup.worker_setup import WorkerSetup, join_worker, service_data_dir

        if voter or awaits_third or address or http or raft:
            raise SetupError(
                "--voter, --wait-for-third, --address, --http and --raft need a node token, not a "
                "worker token"
            )
        if data_dir is None and service:
            data_dir = service_data_dir()
        data_dir = data_dir or worker_data_dir(config) or claim_data_dir(WORKER)
        setup = WorkerSetup(data_dir.absolute(), config, name, labels, commands, users)
        if service:
            setup.install(parsed, replace=replace)
            return
        join_worker(setup, parsed, replace=replace)
    if no_start:
        _print_start_command("worker", data_dir, config)
    else:
        worker(commands=commands, users=users, data_dir=data_dir, config=config)


def _check_service_flags(
    service: bool, with_worker: bool, no_start: bool, node_users: str | None
) -> None:
    if (with_worker and not service) or (node_users and not with_worker):
        raise SetupError("to run a worker beside a node, use both --service and --worker")
    if service and no_start:
        raise SetupError("--service starts the service; leave out either it or --no-start")
    if service:
        require_systemd()
        # A variable with a double underscore is a setting, such as CHRONOS_CLUSTER__DATA_DIR.
        if names := [name for name in os.environ if name.startswith("CHRONOS_") and "__" in name]:
            raise SetupError(
                f"a service does not inherit {', '.join(names)}; move these settings to a file, "
                "and name it with --config"
            )


def _install_node(
    options: NodeOptions,
    token: Token | None,
    with_worker: bool,
    *,
    replace: bool = False,
    **worker_flags: Any,
) -> None:
    from app.features.setup.node_service import install_node
    from app.features.setup.worker_setup import WorkerSetup, service_data_dir

    setup = WorkerSetup(service_data_dir(), **worker_flags) if with_worker else None
    install_node(options, token, setup, replace=replace)


def _start_node(config: Config, *, no_start: bool) -> None:
    from app.config.certificates import renew_certificate

    node = config.cluster
    if (node.data_dir / CA_KEY).exists():
        with report_errors():
            renew_certificate(config)
    if no_start:
        _print_start_command("serve", node.data_dir, config.file)
    else:
        serve(
            config.file, node.node_id, node.data_dir, config.server.http.address, node.raft.address
        )


def _print_start_command(command: str, data_dir: Path, config: Path | None) -> None:
    option = f" --config {config}" if config else ""
    typer.echo(f"To start, run: chronos {command} --data-dir {data_dir}{option}")
