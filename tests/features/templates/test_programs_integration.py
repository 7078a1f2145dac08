"""Installs the featured templates on a real node, and runs them with the real programs."""

from __future__ import annotations

import gzip
import json
import os
import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing
from datetime import timedelta
from itertools import count

import pytest

from tests.kit.certificates import Authority
from tests.kit.cluster import Cluster, free_ports
from tests.kit.command_jobs import ended
from tests.kit.programs import require_program, require_root
from tests.kit.servers import PASSWORD, Server, data_tools, quick_folder
from tests.kit.servers.mariadb import mariadb
from tests.kit.servers.podman import IMAGE, Podman
from tests.kit.servers.postgres import USER, postgres
from tests.kit.servers.sshd import sshd

pytestmark = pytest.mark.external

AWKWARD = """-a b'c"d $HOME $(id);*=e"""
"""A name that breaks any script or statement that does not treat it as data."""
QUOTED = '"' + AWKWARD.replace('"', '""') + '"'
"""`AWKWARD` as an identifier in PostgreSQL."""
SECRET = "${secret:password}"
NUMBERS = count()


class InstalledJob:
    """A job that is created from a template through the REST API."""

    def __init__(self, node, ref, **values):
        self.node, self.name = node, f"job-{next(NUMBERS)}"
        self.path = f"/api/v1/jobs/default/{self.name}"
        body = {"name": self.name, "enabled": False, "values": as_strings(values)}
        node.request("POST", f"/api/v1/templates/{ref}/install", json=body)

    def change(self, **values):
        body = {"values": as_strings(values)}
        self.node.request("POST", f"{self.path}/template/upgrade", json=body)
        return self

    def run(self):
        return ended(self.node, self.node.request("POST", f"{self.path}/trigger")["id"])

    def succeeds(self):
        """Run the job, and return its output."""
        run = self.run()
        assert run["status"] == "success", run["error"] + run["response"]
        return run["response"]

    def fails(self, reason):
        run = self.run()
        assert run["status"] == "failed", run["response"]
        assert reason in run["error"] + run["response"]

    def add_old_backups(self, folder, extension):
        """Create two earlier backups of this job and one of another, and return their paths."""
        names = (self.name, self.name, f"{self.name}-other")
        return [
            write(folder / f"default+{name}-200{year}0101T000000Z.{extension}")
            for year, name in enumerate(names)
        ]


def as_strings(values):
    return {name: str(value) for name, value in values.items()}


def shell_out(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, check=False, **options)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def write(file, text="text", days_old=0):
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)
    modified = file.stat().st_mtime - timedelta(days=days_old).total_seconds()
    os.utime(file, (modified, modified))
    return file


def contents(folder):
    files = (path for path in folder.rglob("*") if path.is_file())
    return {str(path.relative_to(folder)): path.read_bytes() for path in files}


def new_backup(folder, old):
    """Return the new backup, after checking that only the job's oldest one was deleted."""
    (backup,) = set(folder.iterdir()) - set(old)
    assert [file.exists() for file in old] == [False, True, True]
    assert backup.stat().st_mode & 0o077 == 0
    return backup


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    root = tmp_path_factory.mktemp("node")
    config = write(root / "config.yaml", "dispatcher: {commands: {modes: [host], users: [nobody]}}")
    nodes = Cluster(root, 1)
    nodes.nodes[0].flags = ("--config", str(config))
    try:
        leader = nodes.start().leader()
        leader.request("POST", "/api/v1/secrets", json={"name": "password", "value": PASSWORD})
        yield leader
    finally:
        nodes.stop()


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("authority"))


@pytest.fixture
def folder(tmp_path):
    (tmp_path / AWKWARD).mkdir()
    return tmp_path / AWKWARD


@pytest.fixture
def source(tmp_path):
    """A directory with files to back up."""
    directory = tmp_path / f"{AWKWARD} source"
    write(directory / AWKWARD, "one")
    write(directory / "sub" / ".hidden", "two")
    return directory


# ---- PostgreSQL ---------------------------------------------------------------------------------


class Postgres:
    def __init__(self, port):
        self.port = port
        self.login = {"host": "127.0.0.1", "port": port, "username": USER, "password": SECRET}
        self.values = self.login | {"database": AWKWARD}

    def run(self, *command, database=AWKWARD):
        login = {"PGHOST": "127.0.0.1", "PGPORT": str(self.port), "PGUSER": USER}
        login |= {"PGPASSWORD": PASSWORD, "PGDATABASE": database}
        return shell_out(*command, env=os.environ | login)

    def sql(self, statement, database=AWKWARD):
        return self.run("psql", "-XAtqc", statement, database=database).strip()


@pytest.fixture(scope="module")
def pg(authority):
    with postgres(PASSWORD, authority.issue("postgres")) as server:
        instance = Postgres(server.port)
        instance.sql(f"CREATE DATABASE {QUOTED}", "postgres")
        instance.sql(
            f"CREATE TABLE {QUOTED} AS SELECT n, md5(n::text) FROM generate_series(1, 500) n;"
            f"CREATE USER guest PASSWORD '{PASSWORD}'"
        )
        yield instance


def test_postgres_backup(node, pg, folder):
    job = InstalledJob(node, "backup/postgres-backup", **pg.values, directory=folder, keep=2)
    old = job.add_old_backups(folder, "dump")
    job.change(username="guest").fails("permission denied")
    assert set(folder.iterdir()) == set(old)

    # This table can be dumped but not restored, because its row no longer meets the constraint.
    pg.sql(
        "CREATE FUNCTION allowed() RETURNS bool AS 'SELECT true' LANGUAGE sql;"
        "CREATE TABLE broken (n int CHECK (allowed())); INSERT INTO broken VALUES (1);"
        "CREATE OR REPLACE FUNCTION allowed() RETURNS bool AS 'SELECT false' LANGUAGE sql"
    )
    job.change(username=USER).fails("violates check constraint")
    assert set(folder.iterdir()) == set(old)

    pg.sql("DROP TABLE broken; DROP FUNCTION allowed")
    assert "The restore check passed" in job.succeeds()
    assert pg.sql("SELECT datname FROM pg_database WHERE datname LIKE 'chronos%'") == ""
    pg.sql("CREATE DATABASE restored")
    pg.run("pg_restore", "--dbname=restored", new_backup(folder, old))
    rows = f"TABLE {QUOTED} ORDER BY n"
    assert pg.sql(rows, "restored") == pg.sql(rows)


def test_postgres_vacuum(node, pg):
    job = InstalledJob(node, "maintenance/postgres-vacuum", **pg.values)
    job.succeeds()
    assert pg.sql(f"SELECT relallvisible > 0 FROM pg_class WHERE relname = $x${AWKWARD}$x$") == "t"
    job.change(table=AWKWARD).succeeds()
    job.change(username="guest").fails("skipping")
    job.change(table="missing").fails("No table was found")


@pytest.mark.parametrize("concurrently", [False, True])
def test_postgres_refresh_view(node, pg, concurrently):
    schema = f"Views {concurrently}"
    view = f'"{schema}".{QUOTED}'
    pg.sql(
        f'CREATE SCHEMA "{schema}"; CREATE MATERIALIZED VIEW {view} AS SELECT clock_timestamp() t;'
        f"CREATE UNIQUE INDEX ON {view} (t)"
    )
    before = pg.sql(f"TABLE {view}")
    values = pg.values | {"schema": schema, "view": AWKWARD, "concurrently": concurrently}
    job = InstalledJob(node, "maintenance/postgres-refresh-view", **values)
    job.succeeds()
    assert pg.sql(f"TABLE {view}") != before
    job.change(view="missing").fails("does not exist")


def test_sql_check_on_postgres(node, pg):
    url = f"postgresql://127.0.0.1:{pg.port}/postgres"
    connection = {"name": "database", "url": url, "username": USER, "password": PASSWORD}
    node.request("POST", "/api/v1/connections", json=connection)
    job = InstalledJob(
        node, "monitoring/sql-check", connection="database", query="SELECT 1 WHERE false"
    )
    job.succeeds()
    job.change(query="SELECT 'bad row' AS rows").fails("bad row")
    job.change(query="CREATE TABLE written ()").fails("read-only")


def test_dbt_build_on_postgres(node, pg, folder):
    dbt = data_tools.programs() / "dbt"
    project = {"name": "shop", "profile": "shop", "flags": {"send_anonymous_usage_stats": False}}
    output = {"type": "postgres", "host": "127.0.0.1", "port": pg.port, "user": USER}
    output |= {"dbname": "postgres", "schema": "public"}
    output["password"] = "{{ env_var('DBT_ENV_SECRET_PASSWORD') }}"
    write(folder / "dbt_project.yml", json.dumps(project))
    write(folder / "profiles.yml", json.dumps({"shop": {"outputs": {"prod": output}}}))
    write(folder / "models" / "answer.sql", "select 42 as n")
    values = {"project": folder, "dbt": dbt, "target": "prod", "password": SECRET}
    job = InstalledJob(node, "data-pipeline/dbt-build", **values)
    job.succeeds()
    assert pg.sql("TABLE answer", "postgres") == "42"
    job.change(select="missing").fails("does not match any")


# ---- other backups ------------------------------------------------------------------------------


def test_mysql_backup(node, authority, folder):
    name = "-a b $HOME;"  # mariadb-dump fails on the events of a database with a quote in its name
    setup = (
        f"CREATE USER ann@'%' IDENTIFIED BY '{PASSWORD}';\nGRANT ALL ON *.* TO ann@'%';\n"
        "DELETE FROM mysql.global_priv WHERE user = '';\nFLUSH PRIVILEGES;\n"
    )
    with mariadb(authority.issue("mariadb"), setup) as server:

        def sql(statements, database=name):
            login = ("-h127.0.0.1", f"-P{server.port}", "-uann", f"-p{PASSWORD}")
            return shell_out("mariadb", *login, "-N", f"--database={database}", input=statements)

        sql(f"CREATE DATABASE `{name}`; CREATE DATABASE restored", "mysql")
        sql(
            "CREATE TABLE items AS SELECT seq, unhex(md5(seq)) AS data FROM seq_1_to_500;"
            "CREATE PROCEDURE tally() SELECT count(*) FROM items;"
            "ALTER DATABASE CHARACTER SET ascii;"
            "CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY DO CALL tally();"
            "CREATE TABLE gone (n int); CREATE VIEW broken AS SELECT n FROM gone; DROP TABLE gone"
        )
        values = {"host": "127.0.0.1", "port": server.port, "username": "ann", "password": SECRET}
        values |= {"database": name, "directory": folder, "keep": 2}
        job = InstalledJob(node, "backup/mysql-backup", **values)
        old = job.add_old_backups(folder, "sql.gz")
        job.fails("references invalid table")
        assert set(folder.iterdir()) == set(old)

        sql("DROP VIEW broken")
        assert "The restore check passed" in job.succeeds()
        assert sql("SHOW DATABASES LIKE 'chronos%'") == ""
        sql(gzip.decompress(new_backup(folder, old).read_bytes()).decode(), "restored")
        everything = (
            "SELECT seq, hex(data) FROM items ORDER BY seq; CALL tally();"
            "SELECT event_name FROM information_schema.events WHERE event_schema = database()"
        )
        assert sql(everything, "restored") == sql(everything)


def test_sqlite_backup(node, source, folder):
    require_program("sqlite3")
    database = source / "app.db"
    job = InstalledJob(node, "backup/sqlite-backup", database=database, directory=folder, keep=2)
    old = job.add_old_backups(folder, "sqlite")
    job.fails("does not exist")
    with closing(sqlite3.connect(database, isolation_level=None)) as live:
        live.executescript(
            "PRAGMA journal_mode = WAL; CREATE TABLE items (n CHECK (n > 0));"
            "PRAGMA ignore_check_constraints = ON; INSERT INTO items VALUES (1), (-1)"
        )
        job.fails("The copy is damaged")
        assert set(folder.iterdir()) == set(old)

        live.execute("UPDATE items SET n = 2 WHERE n < 0")  # only in the write-ahead log so far
        job.succeeds()
        with closing(sqlite3.connect(new_backup(folder, old))) as restored:
            assert list(restored.iterdump()) == list(live.iterdump())


def test_tar_archive(node, source, folder, tmp_path):
    job = InstalledJob(node, "backup/tar-archive", source=source, directory=folder, keep=2)
    old = job.add_old_backups(folder, "tar.gz")
    job.succeeds()
    backup = new_backup(folder, old)
    (tmp_path / "restored").mkdir()
    shell_out("tar", "-xzf", backup, "-C", tmp_path / "restored")
    assert contents(tmp_path / "restored") == contents(source)

    before = contents(folder)
    (tmp_path / "unmounted").mkdir()
    job.change(source=tmp_path / "unmounted", keep=1).fails("is empty")
    assert contents(folder) == before


def test_restic_backup(node):
    require_program("restic")
    require_root()
    with quick_folder() as root:
        source, repository = root / AWKWARD, root / f"{AWKWARD} repository"
        file = write(source / AWKWARD)

        def restic(*arguments):
            environment = {"RESTIC_PASSWORD": PASSWORD, "RESTIC_REPOSITORY": str(repository)}
            return shell_out("restic", "--no-cache", *arguments, env=os.environ | environment)

        restic("init")
        shell_out("chown", "-R", "nobody", root)
        (link := root / "link").symlink_to(source)
        values = {"source": link, "repository": repository, "password": SECRET}
        values |= {"run_as": "nobody", "keep_daily": 1, "keep_weekly": 0, "keep_monthly": 0}
        job = InstalledJob(node, "backup/restic-backup", **values)
        job.succeeds()

        unreadable = write(source / "unreadable")
        unreadable.chmod(0)
        job.fails("backup")
        unreadable.unlink()
        file.write_text("changed")
        job.succeeds()

        tags = [snapshot["tags"] for snapshot in json.loads(restic("snapshots", "--json"))]
        assert ("incomplete" in tags[0], tags[1:]) == (True, [[f"default/{job.name}"]])
        restic("restore", "latest", "--target", root / "restored")
        assert contents(root / "restored" / source.relative_to("/")) == contents(source)


def check_mirror(job, source, destination, empty):
    extra = write(destination / "extra")
    job.succeeds()
    assert extra.exists()
    job.change(delete=True).succeeds()
    assert contents(destination) == contents(source)
    empty.mkdir()
    job.change(source=empty).fails("is empty")
    assert contents(destination) == contents(source)


def test_rsync_mirror(node, source, folder, tmp_path):
    require_program("rsync")
    job = InstalledJob(node, "backup/rsync-mirror", source=source, destination=folder)
    check_mirror(job, source, folder, tmp_path / "unmounted")
    job.change(source=source, destination=write(tmp_path / "file")).fails("rsync error")


def test_rclone_copy(node, source, folder, tmp_path):
    require_program("rclone")
    config = write(tmp_path / f"{AWKWARD}.conf", "[store]\ntype = local\n")
    values = {"source": source, "destination": f"store:{folder}", "config_file": config}
    job = InstalledJob(node, "backup/rclone-copy", **values)
    check_mirror(job, source, folder, tmp_path / "unmounted")
    job.change(source=source, destination="missing:a").fails("didn't find section")


# ---- files and disks ----------------------------------------------------------------------------


def test_rotate_logs(node, folder):
    require_program("logrotate")
    job = InstalledJob(node, "maintenance/rotate-logs", directory=folder, keep=2)
    job.fails("No such file")
    for day in ("monday", "tuesday", "wednesday"):
        write(folder / "my app.log", day)
        job.succeeds()
    files = contents(folder)
    assert files.pop("my app.log") == b""
    assert {name: gzip.decompress(data) for name, data in files.items()} == {
        "my app.log.1.gz": b"wednesday",
        "my app.log.2.gz": b"tuesday",
    }


def test_delete_old_files(node, folder, tmp_path):
    old = write(folder / "sub" / f"{AWKWARD}.csv", days_old=31)
    others = [
        write(folder / "recent.csv", days_old=29),
        write(folder / "other.txt", days_old=31),
        write(tmp_path / "outside" / "linked.csv", days_old=31),
    ]
    (folder / "link").symlink_to(tmp_path / "outside")
    values = {"directory": folder, "files": "*.csv", "dry_run": True}
    job = InstalledJob(node, "maintenance/delete-old-files", **values)
    assert old.name in job.succeeds()
    assert old.exists()
    job.change(dry_run=False).succeeds()
    assert not old.exists()
    assert all(file.exists() for file in others)
    job.change(directory=folder / "missing").fails("No such file")


def test_delete_old_files_refuses_the_root_directory(node):
    values = {"directory": "/tmp/..", "files": "matches-no-file", "dry_run": True}
    InstalledJob(node, "maintenance/delete-old-files", **values).fails("root directory")


def test_disk_space(node):
    with quick_folder() as memory:
        directory = write(memory / AWKWARD / "file").parent
        job = InstalledJob(node, "monitoring/disk-space", directory=directory, limit=99)
        assert "% of its inodes" in job.succeeds()
        job.change(limit=0).fails("The limit is 0%")
        job.change(directory=directory / "missing", limit=99).fails("No such file")
    job.change(worker_labels="host=db1, region=eu")
    labels = node.request("GET", job.path)["dispatch"]["command"]["labels"]
    assert labels == {"host": "db1", "region": "eu"}


def test_recent_file(node, folder):
    job = InstalledJob(node, "monitoring/recent-file", directory=folder, files="-*.csv")
    write(folder / "-old.csv", days_old=2)
    write(folder / "-empty.csv", "")
    write(folder / "other.txt")
    job.fails("No file named")
    write(folder / "-new.csv", days_old=1)
    assert "-new.csv" in job.succeeds()


# ---- certificates -------------------------------------------------------------------------------


@pytest.fixture
def acme(authority, tmp_path):
    """Pebble, the test server of Let's Encrypt. It accepts every challenge without checking it."""
    certificate, key = authority.issue("pebble", remaining=timedelta(days=10))
    (port,) = free_ports(1)
    settings = {"listenAddress": f"127.0.0.1:{port}", "certificate": certificate, "privateKey": key}
    config = write(tmp_path / "pebble.json", json.dumps({"pebble": as_strings(settings)}))
    environment = {"PEBBLE_VA_ALWAYS_VALID": "1", "PEBBLE_VA_NOSLEEP": "1"}
    environment["PEBBLE_WFE_NONCEREJECT"] = "0"
    command = [require_program("pebble"), "-config", str(config)]
    server = Server(command, port, tmp_path, environment).start()
    yield server
    server.stop()


def test_certificate_expiry(node, authority, acme, folder):
    require_program("openssl")
    values = {"host": "127.0.0.1", "port": acme.port, "days": 9}
    job = InstalledJob(node, "security/certificate-expiry", **values)
    job.fails("certificate verify failed")
    assert "notAfter" in job.change(ca_file=shutil.copy(authority.file, folder)).succeeds()
    job.change(days=11).fails("expires in less than 11 days")
    job.change(days=9, host="localhost").fails("hostname mismatch")


def test_http_health_check(node):
    job = InstalledJob(node, "monitoring/http-health-check", endpoint_url=f"{node.url}/health")
    job.succeeds()
    job.change(endpoint_url=f"{node.url}/api/v1/jobs/missing", tries=1).fails("404")


def test_certbot_renew(node, authority, acme, tmp_path):
    certbot = require_program("certbot")
    config, work, logs = tmp_path / "the config", tmp_path / AWKWARD, tmp_path / "logs"
    values = {"config_directory": config, "work_directory": work, "log_directory": logs}
    job = InstalledJob(node, "security/certbot-renew", **values)
    trust = {"REQUESTS_CA_BUNDLE": str(authority.file)}
    node.request("PATCH", job.path, json={"dispatch": {"command": {"env": trust}}})
    job.fails("has no certificates")

    shell_out(
        *(certbot, "certonly", "-n", "--agree-tos", "--register-unsafely-without-email"),
        *("--server", f"https://127.0.0.1:{acme.port}/dir", "-d", "shop.test"),
        *("--webroot", "-w", tmp_path, "--config-dir", config),
        *("--work-dir", work, "--logs-dir", logs),
        env=os.environ | trust,
    )
    renewal = config / "renewal" / "shop.test.conf"
    renewal.write_text("renew_before_expiry = 10 years\n" + renewal.read_text())
    certificate = config / "live" / "shop.test" / "cert.pem"
    before = certificate.read_bytes()
    job.succeeds()
    assert certificate.read_bytes() != before

    write(config / "renewal-hooks" / "post" / "reload", "#!/bin/sh\nexit 1\n").chmod(0o755)
    job.fails("reported error code 1")
    acme.stop()
    job.fails("Failed to renew")


# ---- scripts and containers ---------------------------------------------------------------------


def test_python_script(node, folder):
    script = write(folder / "run.py", "import json, sys; print(json.dumps(sys.argv[1:]))")
    job = InstalledJob(node, "data-pipeline/python-script", script=script, python=sys.executable)
    assert json.loads(job.succeeds()) == []
    assert json.loads(job.change(arguments=f"{AWKWARD}\n--b\n").succeeds()) == [AWKWARD, "--b"]
    write(script, "import os; raise ValueError(os.listdir())")
    job.fails("ValueError: ['run.py']")


def test_jupyter_notebook(node, folder):
    cell = {"cell_type": "code", "id": "a", "metadata": {}, "outputs": [], "execution_count": None}
    kernel = {"name": "python3", "display_name": "Python", "language": "python"}
    document = {"nbformat": 4, "nbformat_minor": 5, "metadata": {"kernelspec": kernel}}
    document["cells"] = [cell | {"source": "print(text, 84 // divisor)"}]
    notebook, output = write(folder / "in.ipynb", json.dumps(document)), folder / "out.ipynb"
    values = {"notebook": notebook, "output": output}
    values["papermill"] = data_tools.programs() / "papermill"
    values["parameters"] = f"text: {json.dumps(AWKWARD)}\ndivisor: 2"
    job = InstalledJob(node, "data-pipeline/jupyter-notebook", **values)
    job.succeeds()
    (result,) = json.loads(output.read_text())["cells"][-1]["outputs"]
    assert result["text"] == [f"{AWKWARD} 42\n"]
    job.change(parameters="text: a\ndivisor: 0").fails("ZeroDivisionError")
    job.change(output=notebook).fails("would overwrite")


def test_ssh_program(node, folder, tmp_path):
    program = write(folder / "run", '#!/bin/sh\necho "$1"\nexit "$2"\n')
    program.chmod(0o755)
    server = sshd(tmp_path / "sshd", PASSWORD).start()
    try:
        connection = {"name": "host", "url": f"ssh://127.0.0.1:{server.port}", "username": "ann"}
        connection |= {"password": PASSWORD, "host_keys": server.fingerprint()}
        node.request("POST", "/api/v1/connections", json=connection)
        values = {"connection": "host", "program": program, "arguments": f"{AWKWARD}\n0"}
        job = InstalledJob(node, "maintenance/ssh-program", **values)
        assert job.succeeds().strip() == AWKWARD
        job.change(arguments="broken\n3").fails("broken")
    finally:
        server.stop()


def test_container_task(node, tmp_path):
    require_root()
    with closing(Podman(tmp_path / "podman")) as engine:
        engine.start()
        connection = {"name": "engine", "url": f"docker+tcp://127.0.0.1:{engine.port}"}
        node.request("POST", "/api/v1/connections", json=connection)
        values = {"connection": "engine", "image": IMAGE, "pull": "never"}
        job = InstalledJob(node, "data-pipeline/container-task", **values, command="echo '$A  b;'")
        assert job.succeeds().strip() == "$A  b;"
        job.change(command="cat /missing").fails("No such file")
