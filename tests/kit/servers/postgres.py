"""A PostgreSQL server with TLS enabled."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from subprocess import DEVNULL

from tests.kit.cluster import free_ports
from tests.kit.programs import require_program
from tests.kit.servers import Server, quick_folder

USER = "ann"


class _Postgres(Server):
    """A server that waits for `pg_isready`, since the port opens before logins work."""

    def _listens(self) -> bool:
        command: list[str | Path] = [
            Path(self._command[0]).with_name("pg_isready"),
            "-h",
            "127.0.0.1",
            "-p",
        ]
        return super()._listens() and not subprocess.call(
            [*command, str(self.port)], stdout=DEVNULL
        )


@contextmanager
def postgres(password: str, tls: tuple[Path, Path]) -> Iterator[Server]:
    """Run a server with the superuser `ann`. SIGQUIT stops it and its child processes.

    It uses its own directory because PostgreSQL refuses to run as root, and the `postgres` user
    cannot access a test's directories.
    """
    programs = Path(require_program("/usr/lib/postgresql/*/bin/initdb", "postgresql")).parent
    user = "postgres" if os.geteuid() == 0 else None
    (port,) = free_ports(1)
    with quick_folder() as folder:
        (folder / "password").write_text(password)
        for name, file in zip(("server.crt", "server.key"), tls, strict=True):
            shutil.copy(file, folder / name)
            (folder / name).chmod(0o600)
        if user:
            for path in (folder, *folder.iterdir()):
                shutil.chown(path, user, user)
        subprocess.run(
            [
                *(programs / "initdb", "-D", folder / "data", "-U", USER, "--no-sync"),
                *("-A", "scram-sha-256", "--pwfile", folder / "password"),
                *("-E", "UTF8", "--no-locale"),
            ],
            check=True,
            capture_output=True,
            cwd=folder,
            user=user,
            group=user,
            extra_groups=[] if user else None,
        )
        settings = {
            "port": port,
            "listen_addresses": "127.0.0.1",
            "unix_socket_directories": "",
            "fsync": "off",
            "ssl": "on",
            "ssl_cert_file": folder / "server.crt",
            "ssl_key_file": folder / "server.key",
        }
        flags = [word for name, value in settings.items() for word in ("-c", f"{name}={value}")]
        command = [str(programs / "postgres"), "-D", str(folder / "data"), *flags]
        server = _Postgres(command, port, folder, user=user).start()
        try:
            yield server
        finally:
            server.stop(signal.SIGQUIT)


@contextmanager
def standby(primary: Server, password: str) -> Iterator[Server]:
    """Run a hot standby that streams from a server of `postgres`."""
    program, user = Path(primary._command[0]), primary._user
    (port,) = free_ports(1)
    with quick_folder() as folder:
        if user:
            shutil.chown(folder, user, user)
        login = f"host=127.0.0.1 port={primary.port} user={USER} password={password}"
        copy: list[str | Path] = [
            program.with_name("pg_basebackup"),
            "-d",
            login,
            "-D",
            "data",
            "-RN",
            "-c",
            "fast",
        ]
        subprocess.run(copy, check=True, cwd=folder, user=user, group=user)
        command = [str(program), "-D", "data", "-h", "127.0.0.1", "-p", str(port), "-k", ""]
        server = _Postgres(command, port, folder, user=user).start()
        try:
            yield server
        finally:
            server.stop(signal.SIGQUIT)
