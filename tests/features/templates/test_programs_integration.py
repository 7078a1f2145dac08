"""Installs the featured templates on a real node, and runs them with the real programs."""

from __future__ import annotations

import gzip
import json
import os
import shutil
import sys
from contextlib import closing
from datetime import timedelta

import pytest

from tests.kit.certificates import Authority
from tests.kit.cluster import Cluster, free_ports
from tests.kit.features.template_programs import (
    AWKWARD,
    SECRET,
    InstalledJob,
    Postgres,
    as_strings,
    shell_out,
)
from tests.kit.programs import require_program, require_root
from tests.kit.servers import PASSWORD, Server, data_tools, quick_folder
from tests.kit.servers.podman import IMAGE, Podman
from tests.kit.servers.postgres import USER, postgres
from tests.kit.servers.sshd import sshd
from tests.kit.services import SERVICES, peer

pytestmark = pytest.mark.external

QUOTED = '"' + AWKWARD.replace('"', '""') + '"'
"""`AWKWARD` as an identifier in PostgreSQL."""


def write(file, text="text", days_old=0):
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(text)
    modified = file.stat().st_mtime - timedelta(days=days_old).total_seconds()
    os.utime(file, (modified, modified))
    return file


def contents(folder):
    files = (path for path in folder.rglob("*") if path.is_file())
    return {str(path.relative_to(folder)): path.read_bytes() for path in files}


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
    return Authority(tmp_path_factory.mktemp("authority"), remaining=timedelta(days=30))


@pytest.fixture
def folder(tmp_path):
    (tmp_path / AWKWARD).mkdir()
    return tmp_path / AWKWARD


# ---- PostgreSQL ---------------------------------------------------------------------------------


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


def test_postgres_vacuum(node, pg):
    job = InstalledJob(node, "maintenance/postgres-vacuum", **pg.values)
    job.succeeds()
    assert pg.sql(f"SELECT relallvisible > 0 FROM pg_class WHERE relname = $x${AWKWARD}$x$") == "t"
    job.change(table=AWKWARD).succeeds()
    job.change(username="guest").fails("skipping")
    job.change(table="missing").fails("No table was found")
    job.check().fails("Failed: the schema public has a table named missing")
    job.change(table=AWKWARD).check().succeeds()
    job.change(username="missing").check().fails("Failed: the login")


def test_postgres_vacuum_includes_materialized_views(node, pg):
    pg.sql(
        "CREATE SCHEMA mixed AUTHORIZATION guest CREATE TABLE items (n int);"
        "CREATE MATERIALIZED VIEW mixed.totals AS SELECT 1"
    )
    job = InstalledJob(node, "maintenance/postgres-vacuum", **pg.values, schema="mixed")
    job.succeeds()
    assert pg.sql("SELECT reltuples FROM pg_class WHERE relname = 'totals'") == "1"
    assert (job.metrics, job.warnings) == ({"tables": 2}, [])
    job.change(username="guest").succeeds()
    assert (job.metrics, len(job.warnings)) == ({"tables": 1}, 1)


def test_cancelling_a_run_cancels_its_statement_in_postgres(node, pg):
    function = "CREATE OR REPLACE FUNCTION slow.f(int) RETURNS int IMMUTABLE LANGUAGE sql AS"
    pg.sql(
        f"CREATE SCHEMA slow; {function} 'SELECT $1 FROM pg_sleep(0)';"
        "CREATE TABLE slow.t AS SELECT 1 n; CREATE INDEX ON slow.t (slow.f(n));"
        "CREATE MATERIALIZED VIEW slow.v AS SELECT slow.f(1);"
        f"{function} 'SELECT $1 FROM pg_sleep(3600)'"
    )
    values = pg.values | {"schema": "slow"}
    pg.assert_cancelled(InstalledJob(node, "maintenance/postgres-vacuum", **values))
    pg.assert_cancelled(InstalledJob(node, "maintenance/postgres-refresh-view", **values, view="v"))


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
    assert job.metrics["bytes"] > 0
    job.check().succeeds()
    job.change(view="missing").fails("does not exist")
    job.check().fails("Failed: the materialized view")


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
    before = set(folder.rglob("*"))
    job.check().succeeds()
    assert set(folder.rglob("*")) == before
    job.succeeds()
    assert pg.sql("TABLE answer", "postgres") == "42"
    job.change(select="missing").fails("does not match any")

    write(folder / "tests" / "mild.sql", "{{ config(severity='warn') }} select 1")
    job.change(select="mild").succeeds()
    assert (job.metrics["warned"], len(job.warnings)) == (1, 1)
    project["flags"]["warn_error_options"] = {"error": "all"}
    write(folder / "dbt_project.yml", json.dumps(project))
    job.fails("ERROR=1")

    slow = "{{ config(materialized='table') }} select 1 n from pg_sleep(3600)"
    write(folder / "models" / "slow.sql", slow)
    pg.assert_cancelled(job.change(select="slow"))
    job.change(target="missing").check().fails("Failed: dbt can log in")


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
    assert job.metrics == {"files": 1, "bytes": len("wednesday")}


def test_rotate_logs_warns_about_links_and_applies_a_lower_limit(node, folder):
    require_program("logrotate")
    for suffix in ("", ".1.gz", ".2.gz", ".5.gz", ".12.gz", ".2026.gz"):
        write(folder / f"a.log{suffix}")
    (folder / "soft.log").symlink_to(write(folder / "one"))
    (folder / "hard.log").hardlink_to(write(folder / "two"))
    job = InstalledJob(node, "maintenance/rotate-logs", directory=folder, keep=1)
    job.succeeds()
    assert [warning.split()[0] for warning in job.warnings] == ["hard.log", "soft.log"]
    assert {file.name for file in folder.glob("*.gz")} == {"a.log.1.gz", "a.log.2026.gz"}


@pytest.mark.parametrize(
    "ref",
    [
        "maintenance/rotate-logs",
        "maintenance/delete-old-files",
        "monitoring/disk-space",
        "monitoring/recent-file",
    ],
)
def test_the_check_of_a_directory_changes_nothing(node, folder, ref):
    require_program("logrotate")
    write(folder / "a.log", days_old=99)
    job = InstalledJob(node, ref, directory=folder)
    job.check().succeeds()
    assert contents(folder) == {"a.log": b"text"}
    job.change(directory=folder / "missing").check().fails("Failed: ")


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
    assert job.metrics == {"files": 1}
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
        assert set(job.metrics) == {"space_percent", "inodes_percent"}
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
    assert job.metrics == {"bytes": 4}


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
    assert job.metrics == {"days_left": 9}
    job.check().succeeds()
    job.change(days=11).fails("expires in less than 11 days")
    job.change(days=9, host="localhost").fails("hostname mismatch")
    acme.stop()
    job.check().fails("Failed: localhost")


def test_certificate_expiry_checks_the_intermediate(node, authority, tmp_path):
    intermediate = Authority(tmp_path, "middle", remaining=timedelta(days=3), parent=authority)
    certificate, key = intermediate.issue("server", remaining=timedelta(days=20))
    (port,) = free_ports(1)
    command = [require_program("openssl"), "s_server", "-www", "-accept", f"127.0.0.1:{port}"]
    command += map(str, ("-cert", certificate, "-key", key, "-cert_chain", intermediate.file))
    server = Server(command, port, tmp_path, {}).start()
    try:
        values = {"host": "127.0.0.1", "port": port, "ca_file": authority.file}
        job = InstalledJob(node, "security/certificate-expiry", **values)
        job.fails("certificate has expired")
        job.change(days=2).succeeds()
    finally:
        server.stop()


def test_http_health_check(node):
    job = InstalledJob(node, "monitoring/http-health-check", endpoint_url=f"{node.url}/health")
    job.succeeds()
    job.change(endpoint_url=f"{node.url}/api/v1/jobs/missing", tries=1).fails("404")


def test_a_secret_url_is_called_only_at_its_hosts_and_is_not_recorded(node):
    ref = next(name for name in SERVICES if "mattermost" in name)  # a mock, so still untested
    with peer() as service:
        service.expect(SERVICES[ref])
        url = f"{service.url}/hooks/{'z' * 26}"

        def install(name, value, host):
            body = {"name": name, "value": value, "hosts": [host]}
            node.request("POST", "/api/v1/secrets", json=body)
            return InstalledJob(node, ref, webhook_url=f"${{secret:{name}}}", message="a")

        install("elsewhere", url, "localhost").fails("is not allowed for")
        install("no-scheme", url.removeprefix("http://"), "127.0.0.1").fails("is not a URL")
        assert service.calls == 0
        install("hook", url, "127.0.0.1").change(message="b").succeeds()
        assert "zzzz" not in repr(install("signed", f"{url}?token=zzzz1", "127.0.0.1").run())


def test_certbot_renew(node, authority, acme, tmp_path):
    certbot = require_program("certbot")
    config, work, logs = tmp_path / "the config", tmp_path / AWKWARD, tmp_path / "logs"
    values = {"config_directory": config, "work_directory": work, "log_directory": logs}
    job = InstalledJob(node, "security/certbot-renew", **values)
    trust = {"REQUESTS_CA_BUNDLE": str(authority.file)}
    node.request("PATCH", job.path, json={"dispatch": {"command": {"env": trust}}})
    job.fails("has no certificates")
    job.check().fails("Failed: ")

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
    job.check().succeeds()
    assert certificate.read_bytes() == before
    job.succeeds()
    assert job.metrics == {"certificates": 1}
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
    job.check().succeeds()
    job.change(python=folder / "missing").check().fails("Failed: the program")


def test_jupyter_notebook(node, folder):
    cell = {"cell_type": "code", "id": "a", "metadata": {}, "outputs": [], "execution_count": None}
    kernel = {"name": "python3", "display_name": "Python", "language": "python"}
    document = {"nbformat": 4, "nbformat_minor": 5, "metadata": {"kernelspec": kernel}}
    document["cells"] = [
        cell | {"source": "import shutil; assert shutil.which('dbt'); print(text, 84 // divisor)"}
    ]
    notebook, output = write(folder / "in.ipynb", json.dumps(document)), folder / "out.ipynb"
    values = {"notebook": notebook, "output": output}
    values["papermill"] = data_tools.programs() / "papermill"
    values["parameters"] = f"text: {json.dumps(AWKWARD)}\ndivisor: 2"
    job = InstalledJob(node, "data-pipeline/jupyter-notebook", **values)
    job.succeeds()
    (result,) = json.loads(output.read_text())["cells"][-1]["outputs"]
    assert result["text"] == [f"{AWKWARD} 42\n"]
    job.change(parameters="text: a\ndivisor: 0").fails("ZeroDivisionError")
    job.check().succeeds()
    job.change(parameters="text: a\ndivsor: 1").fails("has no parameter divsor")
    job.change(output=notebook).fails("would overwrite")
    job.check().fails("Failed: the copy")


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
        job.check().succeeds()
        program.chmod(0o644)
        job.check().fails("Failed: the program")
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
