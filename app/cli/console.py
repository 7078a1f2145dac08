"""The `chronos console` command, which starts the web console from any directory."""

from __future__ import annotations

import os
import sys
from pathlib import Path
from typing import Annotated, Final

import typer

from app.config.environment import URL, has_node_url
from app.config.load import load_config, split_address
from engine.core.certificates import TlsFiles, certificate_file_problems, certificate_key_problem
from engine.core.errors import InvalidDocument
from engine.core.extras import missing_extra
from engine.core.program import ROOT, program

REFUSED: Final = 1
WRONG_USAGE: Final = 2


def console(
    http: Annotated[
        str | None,
        typer.Option(
            "--http",
            help="Address to listen on. Defaults to 127.0.0.1:8501, or the next free port.",
        ),
    ] = None,
    url: Annotated[
        str | None,
        typer.Option(
            "--url",
            help=(
                "Node URLs, separated by commas. Defaults to CHRONOS_URL, or else an embedded node."
            ),
        ),
    ] = None,
    data_dir: Annotated[
        Path | None,
        typer.Option("--data-dir", help="Data directory (cluster.data_dir) of the embedded node."),
    ] = None,
    commands: Annotated[
        str | None,
        typer.Option(
            "--commands",
            metavar="MODES",
            help=(
                "Let the embedded node run shell commands as you (dispatcher.commands.modes): "
                "host, sandbox or host,sandbox."
            ),
        ),
    ] = None,
    cert_file: Annotated[
        Path | None,
        typer.Option(
            "--cert-file", help="TLS certificate with which to serve the console over HTTPS."
        ),
    ] = None,
    key_file: Annotated[
        Path | None, typer.Option("--key-file", help="Private key of the TLS certificate.")
    ] = None,
) -> None:
    """Start the web console, with an embedded node unless another node is configured."""
    if (missing := missing_extra("console")) is not None:
        typer.echo(f"chronos: {missing}", err=True)
        raise typer.Exit(REFUSED)
    command = program("streamlit", "run", str(ROOT / "app"))
    environment = dict(os.environ)
    try:
        if http is not None:
            host, port = split_address(http)
            command += ["--server.address", host, "--server.port", str(port)]
        if cert_file is not None or key_file is not None:
            command += _https_flags(cert_file, key_file)
        if url is not None:
            environment[URL] = url
        elif data_dir is not None or not has_node_url():
            folder = (data_dir or load_config(opens_data=True).cluster.data_dir).resolve()
            environment |= {URL: "", "CHRONOS_CLUSTER__DATA_DIR": str(folder)}
        if commands is not None:
            _check_command_modes(commands, is_embedded=not environment[URL])
            environment["CHRONOS_DISPATCHER__COMMANDS__MODES"] = commands
        if data_dir is not None:
            # the option requests an embedded node in this directory
            data_dir.mkdir(mode=0o700, parents=True, exist_ok=True)
    except (InvalidDocument, ValueError, OSError) as error:
        typer.echo(f"chronos: {error}", err=True)
        raise typer.Exit(WRONG_USAGE) from None
    os.execve(sys.executable, command, environment)  # noqa: S606  # the same Python, no shell


def _check_command_modes(modes: str, *, is_embedded: bool) -> None:
    """Raise an error if the value of `--commands` is invalid or would have no effect."""
    if not is_embedded:
        raise ValueError(
            "--commands applies only to an embedded node; omit --url and unset CHRONOS_URL, or "
            "set dispatcher.commands.modes on that node"
        )
    load_config(flags={"dispatcher": {"commands": {"modes": modes}}})


def _https_flags(cert_file: Path | None, key_file: Path | None) -> list[str]:
    """Return the flags that make Streamlit serve HTTPS.

    Raises:
        ValueError: the files cannot be used. Streamlit would only report this when a browser
            connects.
    """
    if cert_file is None or key_file is None:
        raise ValueError("--cert-file and --key-file must be given together")
    files = TlsFiles(cert_file, key_file)
    problem = next(certificate_file_problems(files), None) or certificate_key_problem(files)
    if problem is not None:
        raise ValueError(f"{problem.reason}; {problem.hint}")
    flags = {"server.sslCertFile": cert_file, "server.sslKeyFile": key_file}
    return [part for name, path in flags.items() for part in (f"--{name}", str(path.resolve()))]
