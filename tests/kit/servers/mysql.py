"""A MySQL server from conda-forge."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

from tests.kit.cluster import free_ports
from tests.kit.servers import Server, conda, quick_folder


def mysql_program(name: str) -> str:
    return conda.program(name, "mysql-server", "mysql-client", alone=False)


@contextmanager
def mysql(setup: str) -> Iterator[Server]:
    """Run a server in which the SQL `setup` has been executed."""
    (port,) = free_ports(1)
    with quick_folder() as folder:
        socket = f"--socket={folder / 'socket'}"
        common = [
            *(mysql_program("mysqld"), "--no-defaults", f"--datadir={folder / 'data'}"),
            *("--user=root", "--innodb-redo-log-capacity=8M", "--innodb-buffer-pool-size=16M"),
        ]
        subprocess.run([*common, "--initialize-insecure"], check=True, capture_output=True)
        flags = [f"--port={port}", "--bind-address=127.0.0.1", "--mysqlx=OFF", socket]
        server = Server([*common, *flags], port, folder).start()
        try:
            client = [mysql_program("mysql"), "--no-defaults", "--user=root", "--wait", socket]
            subprocess.run([*client, "-e", setup], check=True)
            yield server
        finally:
            server.stop()
