"""Runs every backup template on a real node, with its real program, in the same situations."""

from __future__ import annotations

import json
import os
import shutil
import socket
import subprocess
import tarfile
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, chdir, suppress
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
from tests.kit.receiver import receiver
from tests.kit.servers import PASSWORD, quick_folder, rclone
from tests.kit.servers.mariadb import mariadb
from tests.kit.servers.mysql import mysql, mysql_program
from tests.kit.servers.postgres import USER, postgres, standby
from tests.kit.servers.sshd import sshd

pytestmark = pytest.mark.external

GZIP = shutil.which("gzip")
DIRECTORIES = (Tar, Rsync, Rclone, Restic, NewRestic)


def only(*subjects):
    return pytest.mark.parametrize("subject", subjects, indirect=True)


every_template = only(*DIRECTORIES, Sqlite, Postgres, Mariadb)


class Run:
    """A finished run, with what it and its steps reported."""

    def __init__(self, node, run):
        self.status, self.text, self.outputs, self.warnings = run["status"], "", {}, ""
        parts = [run]
        if "restic" in run["job_name"]:
            steps = node.request("GET", f"/api/v1/workflows/{run['job_id']}/runs/{run['id']}")
            steps = [steps["node_states"][name] for name in ("backup", "check", "prune")]
            parts = [ended(node, step["execution_id"]) for step in steps if step.get("attempts")]
        for part in parts:
            self.text += part["error"] + part["response"]
            self.outputs |= part["attempts_detail"][-1].get("outputs", {})
            self.warnings += "".join(part.get("warnings", ()))
        self.is_verified = self.outputs.get("backup_verified") == "true"


class BackupJob:
    def __init__(self, node, subject, **values):
        self.node, self.subject = node, subject
        self.name = f"{type(subject).__name__.lower()}-{next(NUMBERS)}"
        self.path = f"/api/v1/jobs/default/{self.name}"
        body = {"name": self.name, "enabled": False, "values": as_strings(subject.values | values)}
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

    def start(self):
        return self.node.request("POST", f"{self.path}/trigger")["id"]

    def run_to_end(self, **inputs):
        """Run the job, and let the node wait for it. Polling would cost more than most backups."""
        body = {"inputs": inputs} if inputs else {}
        return Run(self.node, self.node.request("POST", f"{self.path}/trigger?wait=3m", json=body))

    def run(self, status="success", **inputs):
        run = self.run_to_end(**inputs)
        assert run.status == status, run.text
        return run

    def fails(self, reason):
        run = self.run("failed")
        assert reason in run.text
        assert not run.is_verified
        return run

    def last_verified(self):
        return self.node.request("GET", f"{self.path}/copies")["verified"]

    def restore(self, run):
        return self.subject.restore(run.outputs["backup_restore"])

    def backs_up(self, **inputs):
        """Check that a run's copy has exactly the source's items, and return the run."""
        run = self.run(**inputs)
        assert run.is_verified, run.text
        assert self.restore(run) == self.subject.items()
        assert self.subject.leftovers() == []
        return run


def check(node, subject, **values):
    body = {"values": as_strings(subject.values | values)}
    return node.request("POST", f"/api/v1/templates/{subject.template}/check", json=body)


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
        f"CREATE USER {USER} IDENTIFIED BY '{PASSWORD}';\n"
        f"GRANT ALL ON *.* TO {USER} WITH GRANT OPTION;\n"
        "DELETE FROM mysql.global_priv WHERE user = '';\nFLUSH PRIVILEGES;\n"
    )
    with mariadb(certificate, setup) as server:
        yield server


@pytest.fixture(scope="module")
def shared_folder():
    """A folder that every user can read, for what the subjects prepare only once."""
    with quick_folder() as folder:
        folder.chmod(0o755)
        yield folder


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
def test_the_check_tests_the_requirements_and_changes_nothing(node, subject):
    before = set(subject.root.rglob("*"))
    assert (result := check(node, subject))["passed"], result
    for name in subject.values.keys() & {"source", "database", "directory", "repository"}:
        result = check(node, subject, **{name: subject.root / "missing"})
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
    assert (run.is_verified, run.warnings) == (True, "")
    assert before.items() <= job.restore(run).items() <= subject.items().items()


@only(Tar)
def test_a_changed_file_does_not_excuse_the_damaged_copy_of_another(job, subject):
    gzip = subject.root / "gzip"
    gzip.write_text(f'#!/bin/sh\n[ $# = 0 ] || exec {GZIP} "$@"\nsed s/GNU/XXX/ | {GZIP}\n')
    gzip.chmod(0o755)
    job.change(source=f"{subject.values['source']},/usr/share/common-licenses")
    job.fails("The copy differs from its source: usr/share/common-licenses/")


@every_template
def test_another_user(job, subject):
    give_to("nobody", subject.root)
    job.change(run_as="nobody").backs_up()
    assert {file.owner() for file in subject.source.iterdir()} <= {"nobody"}


def kill_while_copying(job):
    """Start a run, and kill its processes as a power cut would, once it has something to leave."""
    with ThreadPoolExecutor() as pool:
        run = pool.submit(job.run_to_end)
        while not run.done() and not job.subject.leftovers():
            pass
        for process in psutil.Process().children(recursive=True):
            with suppress(psutil.Error):
                if process.environ().get("HOME") == str(job.subject.root):
                    process.kill()
    run.result()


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
    with ThreadPoolExecutor() as pool:
        runs = list(pool.map(BackupJob.run_to_end, (job, other)))
    for run in runs:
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
    assert job.backs_up().warnings.endswith("is not copied: uploads")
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
    (ssh := subject.root / "ssh").write_text('#!/bin/sh\nshift 3; exec sh -c "$*"\n')
    ssh.chmod(0o755)
    job.change(destination=f"store:{subject.destination}").run()
    job.run()
    shutil.rmtree(subject.destination)
    if is_mount_point:
        subject.destination.mkdir()
    job.fails("is mounted")
    assert not [*subject.destination.glob("*")]
    assert job.run(accept_change=True).is_verified


@only(*DIRECTORIES)
def test_files_that_vanish_while_they_are_copied(job, subject):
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
    assert (old.exists(), run.warnings) == ("delete" not in subject.values, "")


@every_template
def test_a_source_that_has_lost_its_files(job, subject):
    good, before = job.backs_up(), subject.items()
    subject.keep_only(2)
    for _ in range(3):
        job.fails(f"chronosctl job run default/{job.name} -i accept_change=true")
    assert len([*subject.destination.glob("*.unverified.*")]) <= 2
    subject.keep_only(0)
    job.run("failed")
    assert job.last_verified()["location"] == good.outputs["backup_copy"]
    assert subject.restore(job.last_verified()["restore_command"]) == before

    subject.add(1)
    job.backs_up(accept_change=True)
    job.backs_up()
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


@only(Sqlite)
def test_lost_rows_alert_without_a_rule_and_an_empty_database_is_accepted_once(node, job, subject):
    subject.sql("CREATE TABLE orders AS SELECT a.n FROM items a, items b, items c")
    node.request("PATCH", job.path, json={"enabled": True, "schedule": "@yearly"})
    with receiver() as (host, received):
        node.request("POST", "/api/v1/channels", json={"name": "ops", "address": f"http://{host}"})
        job.backs_up()
        subject.sql("DELETE FROM orders WHERE rowid > 90")
        job.fails("has 100 rows instead of 1010")
        wait_for(lambda: any(b"100 rows instead" in body for *_, body in received), what="an alert")
        node.request("DELETE", "/api/v1/channels/ops")
    subject.sql("DELETE FROM orders")
    subject.keep_only(0)
    job.fails("has no data")
    job.backs_up(accept_change=True)
    job.backs_up()


@only(Tar, Postgres)
def test_a_failed_run_reports_the_copy_that_exists(job, subject):
    job.change(keep=2)
    first, second = (Path(job.run().outputs["backup_copy"]) for _ in range(2))
    job.change(**{"port": 1} if "port" in subject.values else {"source": "/missing"})
    second.unlink()
    job.run("failed")
    assert job.last_verified()["location"] == str(first)
    first.unlink()
    job.run("failed")
    assert job.last_verified() is None


@only(*DIRECTORIES)
@pytest.mark.parametrize("has_two_sources", [False, True])
def test_sources_and_excluded_files(job, subject, has_two_sources):
    other = subject.root / "cache/[etc]"  # a pattern does not apply to the path of a source
    kept = ["a/tmp/1", "logs/old/2.log", "cached/3"]
    excluded = ["cache/4", "a/b/cache/5", "tmp/6", "logs/7.log", "a/8.swp", "full/9"]
    for path in (*(subject.source / name for name in (*kept, *excluded)), other / "10"):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("text")
    (subject.source / "cache/outside").symlink_to(subject.root)
    (subject.root / "cache/unrelated").touch()
    values = {
        "source": f"{subject.source}, {other}" if has_two_sources else subject.source,
        "exclude": f"cache/, /tmp\nlogs/*.log,*.swp\n{subject.source}/full",
    }
    assert (result := check(job.node, subject, **values))["passed"], result
    with socket.socket(socket.AF_UNIX) as listener, chdir(subject.source):
        listener.bind("app.sock")
    run = job.change(**values).backs_up()
    names = {path.name for path in subject.root.glob("tmp*/restored/**/*")}
    wanted = {Path(name).name for name in kept} | ({"10"} if has_two_sources else set())
    assert names & {"10", "unrelated", *(Path(name).name for name in kept + excluded)} == wanted
    assert (run.warnings, int(run.outputs["files"])) == ("", 11 + len(wanted))
    if has_two_sources:
        (other / "10").unlink()
        job.fails("is empty")


@only(*DIRECTORIES)
def test_the_total_does_not_hide_the_loss_of_a_small_source(job, subject):
    small = subject.root / "etc"
    (small / "sub").mkdir(parents=True)
    (small / "app.conf").write_text("text")
    is_mirror = isinstance(subject, Rsync | Rclone)
    deletion = {"delete": True} if is_mirror else {}
    job.change(source=f"{subject.source}, {small}", **deletion).backs_up()
    (small / "app.conf").unlink()
    job.fails(f"0 files from {small} instead of 1")
    assert not is_mirror or [*subject.destination.rglob("app.conf")]


@only(Tar, Rsync)
def test_a_disk_inside_the_source_that_is_no_longer_mounted(job, subject):
    disk = subject.source / "data disk"
    disk.mkdir()
    subprocess.run(["mount", "-ttmpfs", "disk", disk], check=True)
    try:
        (disk / "upload").write_text("text")
        job.change(**{"delete": True} if isinstance(subject, Rsync) else {}).run()
    finally:
        subprocess.run(["umount", "--lazy", disk], check=True)
    job.fails("no longer mounted")
    assert isinstance(subject, Tar) or [*subject.destination.rglob("upload")]
    job.run(accept_change=True)
    job.run()


@only(Rsync)
def test_a_mirror_takes_no_option_that_defeats_its_checks(job):
    job.change(extra_options="-avn").fails("nothing would be copied")
    job.change(extra_options="--delete").fails("set delete=true")
    job.change(delete=True, extra_options="--max-size=1m").fails("use exclude")


@only(Tar)
def test_a_full_path_is_excluded_from_only_its_own_source(job, subject):
    other = subject.root / "other"
    namesake = subject.source / other.relative_to("/") / "cache"
    for folder in (other / "cache", namesake):
        folder.mkdir(parents=True)
        (folder / "file").write_text("text")
    (other / "kept").write_text("text")
    run = job.change(source=f"{subject.source}, {other}", exclude=f"{other}/cache").run()
    with tarfile.open(run.outputs["backup_copy"]) as archive:
        cached = [name for name in archive.getnames() if name.endswith("cache/file")]
    assert cached == [f".{namesake}/file"]


@only(Tar)
def test_the_check_finds_an_unreadable_file(node, subject):
    give_to("nobody", subject.root)
    (subject.source / "private").touch(0o600)
    assert "private cannot be read" in check(node, subject, run_as="nobody")["output"]
    assert check(node, subject, run_as="nobody", exclude="private")["passed"]


@only(Postgres, Mariadb)
def test_all_databases_and_further_options(node, subject):
    is_postgres = isinstance(subject, Postgres)
    for name in subject.databases("-a") + subject.databases("restored"):
        if name != subject.name:
            subject.sql(f"DROP DATABASE {subject.quote}{name}{subject.quote}")
    subject.sql("CREATE DATABASE small")
    subject.sql("CREATE TABLE a (n int); CREATE TABLE b (n int); INSERT INTO a VALUES (1)", "small")
    option = "--exclude-table 'b'" if is_postgres else "--ignore-table 'small.b'"
    values = {"database": "*", "extra_options": option}
    assert (result := check(node, subject, **values))["passed"], result
    job = BackupJob(node, subject, **values)
    run = job.run()
    assert USER in Path(run.outputs["backup_copy"], "accounts.sql").read_text()
    script = Path(run.outputs["backup_copy"], "restore.sh")
    script.write_text(subject.with_password(script.read_text()))
    subject.shell_out("bash", "-c", run.outputs["backup_restore"])
    restored = subject.databases("restored")
    (large,) = (name for name in restored if "home" in name)
    (small,) = (name for name in restored if name.endswith("small"))
    assert subject.items(large) == subject.items()
    assert subject.sql("CREATE TABLE b (n int); SELECT n FROM a", small) == [["1"]]
    job.run()
    for name in restored:
        subject.sql(f"DROP DATABASE {name}")
    job.run()
    subject.sql("DELETE FROM a", "small")
    job.fails("no data in small")
    subject.sql("DROP DATABASE small")
    job.fails("0 bytes in small")
    job.run(accept_change=True)
    assert (len(os.listdir(subject.destination)), subject.leftovers()) == (1, [])


# ---- single programs ----------------------------------------------------------------------------


def move_and_link(folder, target):
    folder.symlink_to(folder.rename(target))


@only(Rsync, Rclone)
def test_a_mirror_keeps_a_directory_that_was_moved_and_linked(job, subject):
    (uploads := subject.source / "up[loads]").mkdir()
    (uploads / "a.item").write_text("text")
    job.backs_up()
    move_and_link(uploads, subject.root / "disk")
    assert "up[loads]" in job.run_to_end().warnings
    assert (subject.destination / "up[loads]/a.item").resolve().is_relative_to(subject.destination)
    assert (subject.destination / "up[loads]/a.item").exists()


@only(Rsync)
def test_a_mirror_inside_its_source_must_be_excluded(node, subject):
    inside = subject.source / "mirror"
    BackupJob(node, subject, destination=str(inside)).fails("outside")
    assert not [*inside.glob("*")]
    BackupJob(node, subject, destination=str(inside), exclude="mirror").run()
    assert not (inside / "mirror").exists()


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
    run = job.run("failed" if delete else "success")
    assert "bytes instead of" in run.text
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
        assert "not restored" in job.change(check_port=0, restore_check=False).run().text
    assert [*subject.destination.iterdir()] == [Path(job.last_verified()["location"])]


@only(Postgres)
def test_a_dump_that_its_user_cannot_restore_is_kept(job, subject):
    subject.sql(
        f"CREATE USER reader CREATEDB PASSWORD '{PASSWORD}' IN ROLE pg_read_all_data;"
        "CREATE PUBLICATION changes FOR ALL TABLES"
    )
    subject.sql("CREATE ROLE shop; GRANT SELECT ON items TO shop")
    job.change(username="reader").backs_up()
    subject.restore(job.last_verified()["admin_restore_command"])
    assert subject.sql("SET ROLE shop; SELECT count(*) FROM items", *subject.databases("restored"))
    subject.sql("CREATE EXTENSION pg_stat_statements")
    run = job.fails("permission denied to create extension")
    assert len(os.listdir(subject.destination)) == 2
    assert subject.restore(run.outputs["backup_restore_admin"]) == subject.items()
    assert "create extension" in check(job.node, subject, username="reader")["output"]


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


LEAST_PRIVILEGES = (
    f"CREATE USER bk IDENTIFIED BY '{PASSWORD}';"
    "GRANT SELECT, SHOW VIEW, TRIGGER, EVENT ON *.* TO bk;"
    r"GRANT ALL ON `chronos\_restore\_check\_%`.* TO bk;"
)


@only(Mariadb)
def test_the_least_privileged_user_of_mariadb(node, job, subject):
    subject.sql(f"{LEAST_PRIVILEGES} CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY DO SELECT 1")
    assert (result := check(node, subject, username="bk"))["passed"], result
    outputs = job.change(username="bk").run().outputs
    subject.shell_out("bash", "-c", subject.with_password(outputs["backup_restore"]))
    (restored,) = subject.databases("chronos")
    assert subject.items(restored) == subject.items()
    as_administrator = outputs["backup_restore_admin"].replace("=root", f"={USER}")
    assert subject.restore(as_administrator) == subject.items()
    subject.sql(f"DROP DATABASE {restored}; CREATE VIEW numbers AS SELECT n FROM items")
    assert "ERROR 1227" in check(node, subject, username="bk")["output"]
    assert subject.leftovers() == []
    job.change(extra_options="--master-data").fails("Remove --master-data")


@only(Mariadb)
def test_mysql_is_dumped_by_its_own_programs(node, subject):
    setup = (
        "CREATE DATABASE gen; USE gen; CREATE TABLE items (n int, twice int AS (2 * n) STORED);"
        f"INSERT INTO items (n) VALUES (2); {LEAST_PRIVILEGES}"
    )
    with mysql(setup) as server:
        values = {"port": server.port, "username": "bk", "database": "gen"}
        assert "Install MySQL's own" in check(node, subject, **values)["output"]
        job = BackupJob(node, subject, **values)
        job.fails("Install MySQL's own")
        for name in ("mysql", "mysqldump"):
            (subject.root / name).symlink_to(mysql_program(name))
        subject.shell_out("bash", "-c", subject.with_password(job.run().outputs["backup_restore"]))
        run = job.change(database="*").run()
    accounts = Path(run.outputs["backup_copy"], "accounts.sql").read_text()
    assert ("CREATE USER IF NOT EXISTS `bk`" in accounts, run.warnings) == (True, "")


@only(Rsync)
@pytest.mark.parametrize("restriction", ["", "-wo -no-del"])
def test_a_key_that_rrsync_restricts(node, subject, restriction):
    rrsync, key = require_program("rrsync", "rsync"), subject.root / "key"
    (store := subject.root / "store").mkdir()
    server = sshd(subject.root / "sshd", PASSWORD)
    subject.shell_out("ssh-keygen", "-q", "-ted25519", "-N", "", "-f", key)
    public = key.with_suffix(".pub").read_text()
    line = f'command="{rrsync} {restriction} {store}",restrict {public}'
    (server.folder / "authorized_keys").write_text(line)
    trust = f"-o StrictHostKeyChecking=accept-new -o UserKnownHostsFile={subject.root}/hosts"
    values = {
        "destination": "ann@127.0.0.1:my app",
        "ssh_options": f"-F none -p {server.port} -i {key} {trust}",
        "delete": not restriction,
    }
    job = BackupJob(node, subject, **values)
    assert "unverified" not in job.fails("could not copy").text
    server.start()
    try:
        assert (result := check(node, subject, **values))["passed"], result
        assert check(node, subject, **values | {"delete": True})["passed"] is not bool(restriction)
        job.run()
        subject.keep_only(8)
        run = job.run() if restriction else job.backs_up()
        before = subject.items()
        for name in before:
            (subject.source / name).write_text("")
        job.run("success" if restriction else "failed")
    finally:
        server.stop()
    assert {*before.values()} <= {file.read_text() for file in store.rglob("*.item")}
    assert ("backup_restore" in run.outputs, run.warnings) == (not restriction, "")
