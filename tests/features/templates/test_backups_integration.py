"""Runs every backup template on a real node, with its real program, in the same situations."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from itertools import count, takewhile
from pathlib import Path

import psutil
import pytest

from tests.features.templates.backup_subjects import (
    NUMBERS,
    Mariadb,
    NewRestic,
    Postgres,
    Rclone,
    Restic,
    Rsync,
    Sqlite,
    Tar,
)
from tests.kit.certificates import Authority
from tests.kit.cluster import Cluster, wait_for
from tests.kit.command_jobs import ended
from tests.kit.programs import require_program, require_root
from tests.kit.servers import PASSWORD, quick_folder, rclone
from tests.kit.servers.mariadb import mariadb
from tests.kit.servers.postgres import USER, postgres, standby

pytestmark = pytest.mark.external

DIRECTORIES = (Tar, Rsync, Rclone, Restic, NewRestic)


def only(*subjects):
    return pytest.mark.parametrize("subject", subjects, indirect=True)


every_template = only(*DIRECTORIES, Sqlite, Postgres, Mariadb)


class Run:
    """A finished run, with what it and its steps reported."""

    def __init__(self, node, run_id):
        run = ended(node, run_id)
        self.status, self.text, self.outputs, self.warnings = run["status"], "", {}, ""
        parts = [run]
        if "restic" in run["job_name"]:
            steps = node.request("GET", f"/api/v1/workflows/{run['job_id']}/runs/{run_id}")
            steps = [steps["node_states"][name] for name in ("backup", "check", "prune")]
            parts = [ended(node, step["execution_id"]) for step in steps if step.get("attempts")]
        for part in parts:
            self.text += part["error"] + part["response"]
            self.outputs |= part["attempts_detail"][-1].get("outputs", {})
            self.warnings += "".join(part.get("warnings", ()))
        self.is_verified = self.outputs.get("backup_verified") == "true"


class BackupJob:
    def __init__(self, node, subject, version=None, **values):
        self.node, self.subject = node, subject
        self.name = f"{type(subject).__name__.lower()}-{next(NUMBERS)}"
        self.path = f"/api/v1/jobs/default/{self.name}"
        body = {"name": self.name, "enabled": False, "values": as_strings(subject.values | values)}
        body |= {"version": version} if version else {}
        node.request("POST", f"/api/v1/templates/{subject.template}/install", json=body)
        # The job gets the subject's version of the program, and none of this machine's settings.
        job = json.dumps(node.request("GET", self.path))
        folders = f'"HOME": "{subject.root}", "TMPDIR": "{subject.root}"'
        job = job.replace('"PATH": "', f'{folders}, "PATH": "{subject.root}:')
        node.request("PUT", self.path, json=json.loads(job))

    def change(self, **values):
        body = {"values": as_strings(values)}
        self.node.request("POST", f"{self.path}/template/upgrade", json=body)
        return self

    def start(self, **inputs):
        return self.node.request(
            "POST", f"{self.path}/trigger", json={"inputs": inputs} if inputs else {}
        )["id"]

    def run(self, status="success", **inputs):
        run = Run(self.node, self.start(**inputs))
        assert run.status == status, run.text
        return run

    def fails(self, reason):
        run = self.run("failed")
        assert reason in run.text
        assert not run.is_verified
        return run

    def restore(self, run):
        return self.subject.restore(run.outputs["backup_restore"])

    def backs_up(self, **inputs):
        """Check that a run's copy has exactly the source's items, and return the run."""
        run = self.run(**inputs)
        assert run.is_verified, run.text
        assert self.restore(run) == self.subject.items()
        assert self.subject.leftovers() == []
        return run


def as_strings(values):
    return {name: str(value) for name, value in values.items()}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    root = tmp_path_factory.mktemp("node")
    config = root / "config.yaml"
    config.write_text("dispatcher: {commands: {modes: [host], users: [nobody, daemon]}}")
    nodes = Cluster(root, 1)
    nodes.nodes[0].flags = ("--config", str(config))
    try:
        leader = nodes.start().leader()
        leader.request("POST", "/api/v1/secrets", json={"name": "password", "value": PASSWORD})
        yield leader
    finally:
        nodes.stop()


@pytest.fixture(scope="module")
def certificate(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("authority")).issue("database")


@pytest.fixture(scope="module")
def postgres_server(certificate):
    with postgres(PASSWORD, certificate) as server:
        yield server


@pytest.fixture(scope="module")
def mariadb_server(certificate):
    setup = (
        f"CREATE USER {USER} IDENTIFIED BY '{PASSWORD}';\nGRANT ALL ON *.* TO {USER};\n"
        "DELETE FROM mysql.global_priv WHERE user = '';\nFLUSH PRIVILEGES;\n"
    )
    with mariadb(certificate, setup) as server:
        yield server


@pytest.fixture
def subject(request):
    require_root()
    for program in ("restic", "rclone", "rsync", "sqlite3"):
        require_program(program)
    with quick_folder() as root:
        root.chmod(0o755)
        created = request.param(root, request)
        yield created
        created.add(1)  # the application can still write


@pytest.fixture
def job(node, subject):
    return BackupJob(node, subject)


def give_to(user, folder):
    subprocess.run(["chown", "-R", user, folder], check=True)


# ---- the contract -------------------------------------------------------------------------------


@every_template
def test_an_upgraded_job_reports_its_size_and_leaves_the_source_alone(node, subject):
    job = BackupJob(node, subject, version="1.0.0")
    job.run()
    subject.keep_only(8)
    before = {file: file.read_bytes() for file in subject.source.iterdir()}
    run = job.change().run()
    assert {file: file.read_bytes() for file in subject.source.iterdir()} == before
    assert (run.is_verified, run.warnings) == (True, "")
    assert job.restore(run) == subject.items()
    assert int(run.outputs["bytes"]) > 200_000
    assert {run.outputs.get("rows", "8"), run.outputs.get("files", "8")} == {"8"}
    if "keep" in subject.values:
        assert list(subject.destination.iterdir()) == [Path(run.outputs["backup_copy"])]


@every_template
def test_the_check_tests_the_requirements_and_changes_nothing(node, subject):
    def check(**values):
        body = {"values": as_strings(subject.values | values)}
        return node.request("POST", f"/api/v1/templates/{subject.template}/check", json=body)

    before = set(subject.root.rglob("*"))
    assert (result := check())["passed"], result
    for name in subject.values.keys() & {"source", "database", "directory", "repository"}:
        result = check(**{name: subject.root / "missing"})
        assert (result["passed"], "Failed: " in result["output"]) == (False, True)
    assert set(subject.root.rglob("*")) == before


@every_template
def test_a_source_that_is_being_written(job, subject):
    subject.add(100)
    before, done = subject.items(), threading.Event()

    def write():
        while not done.wait(0.02):
            subject.add(1)

    with ThreadPoolExecutor() as pool, ExitStack() as stack:
        stack.callback(pool.submit(write).result)
        stack.callback(done.set)
        run = job.run()
    assert run.is_verified
    assert before.items() <= job.restore(run).items() <= subject.items().items()


@every_template
def test_another_user(job, subject):
    give_to("nobody", subject.root)
    job.change(run_as="nobody").backs_up()
    assert {file.owner() for file in subject.source.iterdir()} <= {"nobody"}


def kill_while_copying(job):
    """Start a run, and kill its processes as a power cut would, once it has something to leave."""
    with ThreadPoolExecutor() as pool:
        run = pool.submit(ended, job.node, job.start())
        while not run.done() and not job.subject.leftovers():
            pass
        for process in psutil.Process().children(recursive=True):
            with suppress(psutil.Error):
                if process.environ().get("HOME") == str(job.subject.root):
                    process.kill()


@every_template
def test_a_killed_run_followed_by_a_normal_one(job, subject):
    for _ in range(10):
        subject.add(200)
        kill_while_copying(job)
        if subject.leftovers():
            break
    assert subject.leftovers()
    job.backs_up()


@every_template
def test_two_jobs_at_once(node, job, subject):
    subject.add(50)
    mirror = subject.values.get("destination")
    other = BackupJob(node, subject, **({"destination": f"{mirror} 2"} if mirror else {}))
    for run in [Run(node, run_id) for run_id in (job.start(), other.start())]:
        assert (run.status, run.is_verified) == ("success", True), run.text
        assert job.restore(run) == subject.items()


@every_template
def test_the_source_and_the_destination_are_links(job, subject):
    for number, path in enumerate((subject.source, subject.destination)):
        path.symlink_to(path.rename(subject.root / f"disk{number}"))
    assert job.backs_up().warnings == ""


@only(*DIRECTORIES)
def test_a_link_to_data_outside_the_source_is_stored_with_a_warning(job, subject):
    (subject.root / "elsewhere").mkdir()
    (subject.source / "uploads").symlink_to(subject.root / "elsewhere")
    (subject.source / "loop").symlink_to(".")
    (subject.source / "dangling").symlink_to("missing")
    assert job.backs_up().warnings.endswith("that they point to: uploads")
    assert [link.is_symlink() for link in subject.root.glob("tmp*/**/uploads")] == [True]


@every_template
def test_a_full_and_then_unmounted_destination(job, subject):
    saved = subject.destination.rename(subject.root / "saved")
    subject.destination.mkdir()
    subprocess.run(["mount", "-ttmpfs", "-osize=2m", "backup", subject.destination], check=True)
    try:
        shutil.copytree(saved, subject.destination, dirs_exist_ok=True)
        good, before = job.backs_up(), subject.items()
        subject.add(100)
        job.run("failed")
        subprocess.run(["mount", "-oremount,size=50m", subject.destination], check=True)
        assert before.items() <= job.restore(good).items() <= subject.items().items()
        job.backs_up()
    finally:
        subprocess.run(["umount", "--lazy", subject.destination], check=True)
    job.run("failed")
    assert os.listdir(subject.destination) == []


@only(Rsync)
@pytest.mark.parametrize("is_mount_point", [True, False])
def test_a_remote_mirror_that_has_vanished(job, subject, is_mount_point):
    (ssh := subject.root / "ssh").write_text('#!/bin/sh\nshift 3; exec "$@"\n')
    ssh.chmod(0o755)
    job.change(destination=f"store:{subject.destination}").run()
    job.run()
    shutil.rmtree(subject.destination)
    if is_mount_point:
        subject.destination.mkdir()
    job.fails("is mounted")
    assert not [*subject.destination.glob("*")]
    assert job.run(accept_change=True).is_verified


@only(Rsync, Rclone)
def test_files_that_vanish_while_they_are_mirrored(job, subject):
    before, done = subject.items(), threading.Event()
    (old := subject.destination / "old").write_text("")

    def create_and_delete():
        for number in takewhile(lambda _: not done.wait(0.0005), count()):
            (subject.source / f"temporary-{number + 20}").touch()
            (subject.source / f"temporary-{number}").unlink(missing_ok=True)

    with ThreadPoolExecutor() as pool, ExitStack() as stack:
        stack.callback(pool.submit(create_and_delete).result)
        stack.callback(done.set)
        run = job.run()
    assert before.items() <= job.restore(run).items()
    assert not old.exists()


@every_template
def test_a_source_that_has_lost_its_files(job, subject):
    good, before = job.backs_up(), subject.items()
    subject.keep_only(2)
    for _ in range(2):
        small = job.run()
        assert "so nothing was deleted" in small.warnings
        assert not small.is_verified
    subject.keep_only(0)
    job.run("failed")
    assert job.restore(good) == before

    subject.add(1)
    job.backs_up(accept_change=True)
    if isinstance(subject, Restic):
        assert subject.tags() == [[f"default/{job.name}"]]


@only(*DIRECTORIES)
def test_a_copy_that_lacks_an_unreadable_file_is_kept_as_unverified(job, subject):
    give_to("nobody", subject.root)
    (subject.source / "private").write_text("text")
    (subject.source / "private").chmod(0o600)
    run = job.change(run_as="nobody").fails("Some files could not be copied")
    assert job.restore(run) == subject.items()


@only(Tar)
def test_rotation_counts_only_the_verified_copies_of_its_own_job(job, subject):
    names = ("-2000{}", "-2001{}.unverified", "-2002{}", "-2003{}.unverified", "-other-2000{}")
    old = [
        subject.destination / f"default+{job.name}{name.format('0101T000000Z')}.tar.gz"
        for name in names
    ]
    for file in old:
        file.touch()
    run = job.change(keep=2).backs_up()
    assert [file.exists() for file in old] == [False, False, True, True, True]
    assert Path(run.outputs["backup_copy"]).stat().st_mode & 0o077 == 0
    job.change(directory=subject.source).fails("Choose a backup directory outside")


# ---- single programs ----------------------------------------------------------------------------


def move_and_link(folder, target):
    folder.symlink_to(folder.rename(target))


@only(Rsync, Rclone)
def test_a_mirror_keeps_a_directory_that_was_moved_and_linked(job, subject):
    (uploads := subject.source / "up[loads]").mkdir()
    (uploads / "a.item").write_text("text")
    job.backs_up()
    move_and_link(uploads, subject.root / "disk")
    assert "up[loads]" in Run(job.node, job.start()).warnings
    assert (subject.destination / "up[loads]/a.item").resolve().is_relative_to(subject.destination)
    assert (subject.destination / "up[loads]/a.item").exists()


@only(Rsync, Rclone)
def test_a_mirror_deletes_only_on_request(job, subject):
    (extra := subject.destination / ".env.backup").touch()
    job.change(delete=False).backs_up()
    assert extra.exists()
    job.change(delete=True).backs_up()
    assert not extra.exists()


@only(Rsync, Rclone)
@pytest.mark.parametrize("delete", [False, True])
def test_a_mirror_keeps_the_files_that_a_truncated_source_replaces(job, subject, delete):
    job.change(delete=delete).backs_up()
    before = subject.items()
    for name in before:
        (subject.source / name).write_text("")
    assert "bytes instead of" in job.run().warnings
    kept = {file.read_text() for file in subject.destination.rglob("*.item*")}
    assert kept >= set(before.values())
    subject.add(10)
    assert job.run().warnings == ""


@only(Rclone)
def test_the_rclone_of_debian_copies_to_a_bucket(node, subject, request):
    server = rclone.RcloneS3(subject.root / "s3", "bucket").start()
    request.addfinalizer(server.stop)
    (subject.root / "rclone").unlink()
    subject.values["config_file"].write_text(
        f"[store]\ntype = s3\nprovider = Other\nendpoint = http://127.0.0.1:{server.port}\n"
        f"access_key_id = {rclone.KEY}\nsecret_access_key = {rclone.SECRET}\n"
    )
    (uploads := subject.source / "uploads").mkdir()
    (uploads / "a.item").write_text("text")
    job = BackupJob(node, subject, destination="store:bucket/app")
    job.backs_up()
    move_and_link(uploads, subject.root / "disk")
    assert "uploads" in job.run().warnings
    assert (server.folder / "buckets/bucket/app/uploads/a.item").exists()
    job.change(destination="missing:a").fails("didn't find section")


@only(Sqlite)
def test_sqlite_is_not_opened_by_a_user_who_would_lock_the_owner_out(job, subject):
    give_to("daemon", subject.source)
    give_to("nobody", subject.destination)
    subject.source.chmod(0o777)
    job.change(run_as="nobody").fails("Set run_as to daemon")
    assert os.listdir(subject.source) == ["app.db"]

    command = ["sqlite3", "-bail", "-cmd", "SELECT count(*) FROM items", subject.values["database"]]
    with subprocess.Popen(command, stdin=subprocess.PIPE, user="daemon") as application:
        wait_for((subject.source / "app.db-shm").exists, what="the open database")
        job.backs_up()
        application.communicate(b"DELETE FROM items;")
    assert application.returncode == 0


@only(Sqlite)
def test_a_damaged_sqlite_copy_is_kept_and_replaces_nothing(job, subject):
    good = job.backs_up()
    damage = "PRAGMA ignore_check_constraints = ON; INSERT INTO positive VALUES (-1)"
    subject.sql("CREATE TABLE positive (n CHECK (n > 0))")
    subject.shell_out("sqlite3", subject.values["database"], damage)
    damaged = job.fails("The copy is damaged")
    assert damaged.outputs["backup_copy"].endswith(".unverified.sqlite")
    assert job.restore(damaged) == job.restore(good)


@only(Postgres)
def test_the_dump_of_a_standby_is_kept_and_can_be_checked_elsewhere(job, subject, postgres_server):
    subject.sql("CREATE UNLOGGED TABLE cache (n int)")
    with standby(postgres_server, PASSWORD) as replica:
        run = job.change(port=replica.port).fails("set check_host")
        assert Path(run.outputs["backup_copy"]).exists()
        assert "unlogged tables: cache" in job.change(check_port=subject.port).backs_up().warnings
        assert not job.change(check_port=0, restore_check=False).run().is_verified
    assert len(os.listdir(subject.destination)) == 1


@only(Postgres)
def test_a_dump_that_its_user_cannot_restore_is_kept(job, subject):
    subject.sql(
        f"CREATE USER reader CREATEDB PASSWORD '{PASSWORD}' IN ROLE pg_read_all_data;"
        "CREATE PUBLICATION changes FOR ALL TABLES"
    )
    job.change(username="reader").backs_up()
    subject.sql("CREATE EXTENSION pg_stat_statements")
    run = job.fails("permission denied to create extension")
    assert len(os.listdir(subject.destination)) == 2
    as_superuser = run.outputs["backup_restore"].replace("-U reader", f"-U {USER}")
    assert subject.restore(as_superuser) == subject.items()


@only(Postgres)
def test_cancelling_stops_the_restore_check_at_the_server(node, job, subject):
    delay = "pg_sleep(600 * (current_database() LIKE 'chronos%')::int)"
    subject.sql(f"CREATE MATERIALIZED VIEW slow AS SELECT 1 FROM {delay}")
    sleeping = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
    run_id = job.start()
    wait_for(lambda: subject.sql(sleeping), what="the restore check")
    node.request("POST", f"/api/v1/executions/{run_id}/cancel")
    assert ended(node, run_id)["status"] == "cancelled"
    assert subject.sql(sleeping) == subject.leftovers() == []
    assert len(list(subject.destination.glob("*.unverified.dump"))) == 1


@only(Mariadb)
def test_a_mariadb_dump_is_restored_whole_under_another_name(job, subject):
    subject.sql(
        f"CREATE TRIGGER `{subject.name}`.`a.b` BEFORE UPDATE\nON `{subject.name}`.items\n"
        "FOR EACH ROW SET NEW.n = NEW.n;"
        "CREATE TABLE files (content longblob);"
        "INSERT INTO files VALUES (repeat('x', 9000000)), (unhex('00ff0d0a5c27e2bf27f0'));"
        "CREATE SEQUENCE ids; CREATE TABLE orders (id int DEFAULT nextval(ids));"
        "INSERT INTO orders VALUES ();"
        "CREATE TABLE prices (n int) WITH SYSTEM VERSIONING;"
        "CREATE PROCEDURE tally() SELECT count(*) FROM items; ALTER DATABASE CHARACTER SET ascii;"
        "CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY DO CALL tally()"
    )
    assert job.backs_up().warnings.endswith("system-versioned tables: prices")
    everything = (
        "SELECT md5(content) FROM files; CALL tally(); SELECT @@character_set_database;"
        "SELECT event_name FROM information_schema.events WHERE event_schema = database();"
        "SELECT trigger_name FROM information_schema.triggers WHERE trigger_schema = database()"
    )
    (restored,) = subject.databases("restored")
    assert subject.sql(everything, restored) == subject.sql(everything)


@only(Mariadb)
def test_the_login_of_the_job_wins_over_option_files(job, subject):
    options = (
        f"[client]\nport=1\npassword=old\nsocket={subject.root}/none\n[mysqldump]\ndatabases\n"
    )
    (subject.root / ".my.cnf").write_text(options)
    job.backs_up()
    job.change(host="localhost").backs_up()
    (subject.root / ".my.cnf").write_text(f"[client]\nport={subject.port}\n")
    job.change(host="127.0.0.1", port=0).backs_up()
