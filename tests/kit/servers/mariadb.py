"""A MariaDB server with TLS support."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.kit.cluster import free_ports
from tests.kit.programs import require_program
from tests.kit.servers import Server, quick_folder


@contextmanager
def mariadb(tls: tuple[Path, Path], setup: str) -> Iterator[Server]:
    """Run a server. `setup` is SQL with one statement per line, executed at each start."""
    program = require_program("mariadbd", "mariadb-server")
    (port,) = free_ports(1)
    with quick_folder() as folder:
        (folder / "setup.sql").write_text(setup)
        common = [
            *("--no-defaults", f"--datadir={folder / 'data'}"),
            "--user=root",  # without a user it refuses to run as root
            *("--innodb-log-file-size=4M", "--innodb-buffer-pool-size=16M"),
        ]
        subprocess.run(
            ["mariadb-install-db", *common, "--skip-test-db"],
            check=True,
            capture_output=True,
            cwd=folder,
        )
        flags = [
            *(f"--port={port}", "--bind-address=127.0.0.1", f"--socket={folder / 'socket'}"),
            *(f"--ssl-cert={tls[0]}", f"--ssl-key={tls[1]}"),
            f"--init-file={folder / 'setup.sql'}",
        ]
        server = Server([program, *common, *flags], port, folder).start()
        try:
            yield server
        finally:
            server.stop()
