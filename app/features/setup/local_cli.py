"""The `chronos password` and `chronos token` commands, which need no login.

The request and its result are in a temporary file in the data directory. That proves that the
caller owns the node, and keeps secrets off the network, which carries only the file's name.
"""

from __future__ import annotations

import json
import os
import secrets
from pathlib import Path
from tempfile import NamedTemporaryFile
from typing import Annotated

import typer

from app.cli.serve import ConfigFile, DataDir, configured_data_dir, report_errors
from app.features.setup.protocol import LOCAL_PATH, LOCAL_PREFIX, SetupError


def password(
    user: Annotated[str, typer.Argument(help="Name of the user.")] = "admin",
    data_dir: DataDir = None,
    config: ConfigFile = None,
) -> None:
    """Reset a user's password through this machine's running node, and print the new one."""
    _request(data_dir or configured_data_dir(config, None), user=user)


def token(
    worker: Annotated[
        bool, typer.Option("--worker", help="Create a token for workers instead of nodes.")
    ] = False,
    data_dir: DataDir = None,
    config: ConfigFile = None,
) -> None:
    """Create a join token through this machine's running node, and print it."""
    _request(data_dir or configured_data_dir(config, None), role="worker" if worker else "node")


@report_errors()
def _request(data_dir: Path, **request: str) -> None:
    import httpx

    from app.features.setup.client import unverified_request
    from app.node.datadir import LOCK, running_node_address
    from app.sdk.chronos_client.course import refused

    if not (address := running_node_address(data_dir)):
        raise SetupError(f"no node is running on {data_dir}; start it, or use --data-dir")
    url = address if "://" in address else f"http://{address}"
    with NamedTemporaryFile(
        buffering=0, prefix=LOCAL_PREFIX + secrets.token_hex(), dir=data_dir
    ) as file:
        os.fchown(file.fileno(), (data_dir / LOCK).stat().st_uid, -1)  # the caller may be root
        file.write(json.dumps(request).encode())
        try:
            response = unverified_request(
                "POST", url + LOCAL_PATH, params={"name": Path(file.name).name}
            )
        except httpx.HTTPError as error:
            raise SetupError(f"the node at {url} does not respond ({error}); see its log") from None
        if not (result := file.read()):
            raise SetupError(str(refused(response)))
    typer.echo(result.decode())
