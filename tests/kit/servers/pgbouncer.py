"""PgBouncer in front of a PostgreSQL server."""

from __future__ import annotations

import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager

from tests.kit.cluster import free_ports
from tests.kit.programs import require_program
from tests.kit.servers import Server, quick_folder
from tests.kit.servers.postgres import USER

CONFIG = """
[databases]
* = host=127.0.0.1 port={database_port}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = {port}
unix_socket_dir =
auth_type = scram-sha-256
auth_file = users.txt
pool_mode = {mode}
default_pool_size = 1
"""


@contextmanager
def pgbouncer(database_port: int, password: str, mode: str) -> Iterator[Server]:
    """Run a pooler whose clients all share one session at the server."""
    program = require_program("pgbouncer", "pgbouncer")
    user = "postgres" if os.geteuid() == 0 else None  # it refuses to run as root
    (port,) = free_ports(1)
    with quick_folder() as folder:
        (folder / "users.txt").write_text(f'"{USER}" "{password}"\n')
        (folder / "pgbouncer.ini").write_text(
            CONFIG.format(database_port=database_port, port=port, mode=mode)
        )
        if user:
            for path in (folder, *folder.iterdir()):
                shutil.chown(path, user, user)
        server = Server([program, "pgbouncer.ini"], port, folder, user=user).start()
        try:
            yield server
        finally:
            server.stop()
