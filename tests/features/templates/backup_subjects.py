"""The application data of each backup template, which a test can write and restore."""

from __future__ import annotations

import base64
import glob
import hashlib
import json
import os
import shutil
import sqlite3
import subprocess
import tempfile
from contextlib import closing
from itertools import count
from pathlib import Path

from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.poly1305 import Poly1305

from tests.kit.servers import PASSWORD, conda, rclone
from tests.kit.servers.postgres import USER

AWKWARD = """-a b'c"d $HOME $(id);*=e"""
"""A name that breaks any script that does not treat it as data."""
SECRET = "${secret:password}"
NUMBERS = count()
ITEM_BYTES = 50_000


class Subject:
    """An application's numbered items in `source`, and a `destination` for their backups.

    `root` is the home directory of all programs, and comes first in their `PATH`.
    """

    template: str
    leftover_pattern = ".partial-*"

    def __init__(self, root, request):
        self.root, self.environment = root, {}
        self.source, self.destination = root / AWKWARD, root / f"{AWKWARD} copy"
        self.source.mkdir()
        self.destination.mkdir()
        self.values = self.prepare(request)
        self.add(10)

    def shell_out(self, *command, **options):
        path = {"PATH": f"{self.root}:{os.environ['PATH']}", "HOME": str(self.root)}
        options |= {"env": path | self.environment, "start_new_session": True}
        done = subprocess.run(command, capture_output=True, text=True, check=False, **options)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def use_program(self, program, request):
        """Put a program in `root`, as a link to a copy that every user can run."""
        copy = request.getfixturevalue("shared_folder") / Path(program).name
        if not copy.exists():
            shutil.copy(program, copy)
        (self.root / copy.name).symlink_to(copy)

    def add(self, items):
        self.insert({next(NUMBERS): os.urandom(ITEM_BYTES // 2).hex() for _ in range(items)})

    def leftovers(self):
        # Path.glob fails if a running backup removes a directory during the search.
        names = glob.glob(self.leftover_pattern, root_dir=self.destination, include_hidden=True)
        return [self.destination / name for name in names]

    def restore(self, command):
        """Run the command that a backup reported, and return the items that it restored."""
        folder = Path(tempfile.mkdtemp(dir=self.root))
        self.shell_out("bash", "-c", command, cwd=folder)
        return self.restored_items(folder / "restored")

    def restored_items(self, folder):
        return self.items(folder)


class Directory(Subject):
    def insert(self, items):
        for number, text in items.items():
            (self.root / "new").write_text(text)
            (self.root / "new").rename(self.source / f"{number}.item")
            with (self.source / f".{AWKWARD}.log").open("a") as log:
                log.write("added\n")

    def items(self, folder=None):
        return {file.name: file.read_text() for file in (folder or self.source).rglob("*.item")}

    def keep_only(self, items):
        for file in sorted(self.source.iterdir(), reverse=True)[items:]:
            file.unlink()
        if not items:
            (self.source / "lost+found").mkdir()


class Tar(Directory):
    template = "backup/tar-archive"

    def prepare(self, request):
        return {"source": self.source, "directory": self.destination, "keep": 1}


class Rsync(Directory):
    template = "backup/rsync-mirror"
    leftover_pattern = ".partial-*/*"

    def prepare(self, request):
        return {"source": self.source, "destination": self.destination, "delete": True}


class Rclone(Directory):
    template = "backup/rclone-copy"
    leftover_pattern = "*.part*"

    def prepare(self, request):
        self.use_program(rclone.program(), request)
        (config := self.root / f"{AWKWARD}.conf").write_text("[store]\ntype = local\n")
        values = {"source": self.source, "destination": f"store:{self.destination}"}
        return values | {"config_file": config, "delete": True}


class Restic(Directory):
    template = "backup/restic-backup"
    leftover_pattern = "locks/" + "?" * 64

    def prepare(self, request):
        self.environment = {"RESTIC_PASSWORD": PASSWORD, "RESTIC_REPOSITORY": str(self.destination)}
        empty = request.getfixturevalue("shared_folder") / f"{type(self).__name__}-repository"
        if empty.exists():  # much faster than `restic init`
            shutil.copytree(empty, self.destination, dirs_exist_ok=True)
        else:
            self.shell_out("restic", "init")
            self._make_key_cheap()
            shutil.copytree(self.destination, empty)
        values = {"source": self.source, "repository": self.destination, "password": SECRET}
        return values | {"keep_daily": 1, "keep_weekly": 0, "keep_monthly": 0}

    def _make_key_cheap(self):
        """Replace the repository's key file, whose derivation costs each call half a second."""
        master_key = self.shell_out("restic", "--quiet", "cat", "masterkey").encode()
        salt, nonce = os.urandom(64), os.urandom(16)
        key = hashlib.scrypt(PASSWORD.encode(), salt=salt, n=2, r=1, p=1)
        data = Cipher(algorithms.AES(key[:32]), modes.CTR(nonce)).encryptor().update(master_key)
        pad = Cipher(algorithms.AES(key[32:48]), modes.CTR(nonce)).encryptor().update(bytes(16))
        sealed = nonce + data + Poly1305.generate_tag(key[48:] + pad, data)
        fields = {"kdf": "scrypt", "N": 2, "r": 1, "p": 1, "salt": salt, "data": sealed}
        text = json.dumps(fields, default=lambda value: base64.b64encode(value).decode())
        shutil.rmtree(keys := self.destination / "keys")
        keys.mkdir()
        (keys / hashlib.sha256(text.encode()).hexdigest()).write_text(text)

    def tags(self):
        snapshots = json.loads(self.shell_out("restic", "snapshots", "--json"))
        return [snapshot["tags"] for snapshot in snapshots]


class NewRestic(Restic):
    def prepare(self, request):
        self.use_program(conda.program("restic", "restic=0.18.1"), request)
        return super().prepare(request)


class Database(Subject):
    schema = "CREATE TABLE items (n int, data text)"

    def insert(self, items):
        self.sql("INSERT INTO items VALUES " + ", ".join(map(str, items.items())))

    def items(self, database=None):
        return dict(self.sql("SELECT n, data FROM items", database))

    def keep_only(self, items):
        numbers = ", ".join(map(str, list(self.items())[items:]))
        self.sql(f"DELETE FROM items WHERE n IN ({numbers})")


class Sqlite(Database):
    template = "backup/sqlite-backup"

    def prepare(self, request):
        self.sql("PRAGMA journal_mode = WAL")
        self.sql(self.schema)
        return {"database": self.source / "app.db", "directory": self.destination, "keep": 1}

    def sql(self, statement, database=None):
        file = (database or self.source) / "app.db"
        with closing(sqlite3.connect(file, isolation_level=None, timeout=60)) as connection:
            return connection.execute(statement).fetchall()


class DatabaseServer(Database):
    def prepare(self, request):
        self.port = request.getfixturevalue(self.fixture).port
        self.environment = {"PGPASSWORD": PASSWORD}
        # mariadb-dump fails on the events of a database with a quote in its name.
        self.name = f"-a b.$HOME;{next(NUMBERS)}"
        self.sql(f"CREATE DATABASE {self.quote}{self.name}{self.quote}", self.first_database)
        self.sql(self.schema)
        login = {"host": "127.0.0.1", "port": self.port, "username": USER, "password": SECRET}
        return login | {"database": self.name, "directory": self.destination, "keep": 1}

    def sql(self, statement, database=None):
        output = self.shell_out(*self.client(database or self.name), input=statement)
        return [line.split("\t") for line in output.splitlines()]

    def databases(self, prefix):
        return [name for (name,) in self.sql(self.list_databases) if name.startswith(prefix)]

    def leftovers(self):
        return super().leftovers() + self.databases("chronos")

    def restore(self, command):
        for name in self.databases("restored"):
            self.sql(f"DROP DATABASE {name}")
        return super().restore(self.with_password(command))

    def with_password(self, command):
        """There is no terminal at which to enter the password."""
        return command.replace("--password", f"--password={PASSWORD}")

    def restored_items(self, folder):
        return self.items(*self.databases("restored") or ["missing"])


class Postgres(DatabaseServer):
    template = "backup/postgres-backup"
    fixture, first_database, quote = "postgres_server", "postgres", '"'
    list_databases = "SELECT datname FROM pg_database"

    def client(self, database):
        login = ("-h127.0.0.1", f"-p{self.port}", f"-U{USER}", f"--dbname={database}")
        return "psql", "-XAtq", "-F\t", "-vON_ERROR_STOP=1", *login


class Mariadb(DatabaseServer):
    template = "backup/mysql-backup"
    fixture, first_database, quote = "mariadb_server", "mysql", "`"
    list_databases = "SHOW DATABASES"

    def client(self, database):
        login = ("-h127.0.0.1", f"-P{self.port}", f"-u{USER}", f"-p{PASSWORD}")
        return "mariadb", "--no-defaults", *login, "-N", f"--database={database}"
