"""A backup and its recovery key bring back results, code and secrets."""

import re
import shutil

import pytest

from engine.core.clock import SystemClock, rfc3339
from tests.kit.cluster import wait_for
from tests.kit.features.backups import back_up, recovery_key_in, wait_until_verified
from tests.kit.features.files import job
from tests.kit.features.results import (
    chronos,
    daily_table,
    fill_days,
    query_total,
    stored_results,
)
from tests.kit.projects import Project, nodes_with_commands

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

SECRET = {"kind": "secret", "name": "token", "value": "s3cr3t-t0k3n"}
USES_SECRET = job("login", {"run": "sh check.sh", "env": {"TOKEN": "${secret:token}"}}, code=".")
COUNTER = job("counter", "echo x >> runs; wc -l < runs", code=".")
CHECK = {"check.sh": 'test "$(echo "$TOKEN" | tr 30 eo)" = secret-token'}


def alarm_codes(node):
    return {alarm["code"] for alarm in node.status().get("alarm_details", ())}


@pytest.fixture
def place(tmp_path):
    (tmp_path / "backups").mkdir()
    return tmp_path / "backups"


def start_company(nodes, tmp_path):
    project = Project(tmp_path / "project", nodes.leader())
    project.write(CHECK)
    project.apply(SECRET, USES_SECRET, COUNTER, daily_table())
    project.succeed("counter")
    project.succeed("counter")
    fill_days(project, "sales", 5)
    assert query_total(project.node) == 500
    return project


def assert_company_works(tmp_path, total=500):
    with nodes_with_commands(tmp_path / "restored", 1) as nodes:
        project = Project(tmp_path / "project", nodes.leader())
        assert query_total(project.node) == total
        project.succeed("login")
        assert project.succeed("counter")["response"] == "3\n"


def restore(source, tmp_path, *options, **variables):
    data_dir = tmp_path / "restored" / "n1"
    return chronos("restore", source, "--data-dir", data_dir, *options, **variables)


def test_three_destroyed_nodes_come_back_from_the_backup_and_its_key(tmp_path, place):
    allowed = {"backup_folders": [str(place)]}
    with nodes_with_commands(tmp_path / "first", 3, cluster=allowed) as nodes:
        project = start_company(nodes, tmp_path)
        key = recovery_key_in(
            project.apply({"kind": "backup", "name": "night", "place": str(place)}).stderr
        )
        assert "recovery key" not in project.apply().output
        wait_until_verified(project.node, "night")
        project.ctl("config", "secret", "rotate-key", "--yes")
        fill_days(project, "sales", 7)
        back_up(nodes, "night")
        encryption_keys = re.findall(
            rb'": "(.+)"', (project.node.data_dir / "secrets.key").read_bytes()
        )
        for node in nodes.nodes:
            node.kill()
    shutil.rmtree(tmp_path / "first")
    stored = b"".join(path.read_bytes() for path in place.rglob("*") if path.is_file())
    assert not any(text in stored for text in (*encryption_keys, key.encode()))

    assert "--recovery-key" in restore(place, tmp_path).stderr
    assert "another backup" in restore(place, tmp_path, "--recovery-key", "A" * 52).stderr
    assert not (tmp_path / "restored" / "n1" / "raft").exists()
    restored = restore(place, tmp_path, CHRONOS_RECOVERY_KEY=key)
    assert restored.returncode == 0, restored.stderr
    assert_company_works(tmp_path, 700)


def test_a_backup_without_a_recovery_key_says_so_until_it_gets_one(tmp_path, place):
    allowed = {"backup_folders": [str(place)]}
    with nodes_with_commands(tmp_path / "first", 1, cluster=allowed) as nodes:
        project = start_company(nodes, tmp_path)
        project.node.request("POST", "/api/v1/backups", json={"name": "night", "place": str(place)})
        wait_until_verified(project.node, "night")
        assert "recovery_key_missing" in alarm_codes(project.node)
        assert "without a recovery key" in restore(place, tmp_path).stderr
        assert restore(place, tmp_path / "a", "--without-secrets").returncode == 0
        (tmp_path / "b/restored/n1").mkdir(parents=True)
        shutil.copy(project.node.data_dir / "secrets.key", tmp_path / "b/restored/n1")
        assert restore(place, tmp_path / "b").returncode == 0

        project.ctl("cluster", "backup", "recovery-key", "night")
        assert "--replace" in project.try_ctl("cluster", "backup", "recovery-key", "night").stderr
        key = recovery_key_in(
            project.ctl("cluster", "backup", "recovery-key", "night", "--replace").stdout
        )
        wait_for(lambda: "recovery_key_missing" not in alarm_codes(project.node))
        back_up(nodes, "night")

        # The backup also stands in for a file that the nodes have lost.
        stored_results(project.node)[0].unlink()
        assert query_total(project.node) == 500
    assert restore(place, tmp_path, "--recovery-key", key).returncode == 0
    assert_company_works(tmp_path)


def test_the_archive_of_a_stopped_node_has_everything(tmp_path):
    with nodes_with_commands(tmp_path / "first", 1) as nodes:
        data_dir = start_company(nodes, tmp_path).node.data_dir
    key = recovery_key_in(
        chronos("backup", tmp_path / "node.tar.gz", "--data-dir", data_dir).stdout
    )
    shutil.rmtree(data_dir)
    assert "--recovery-key" in restore(tmp_path / "node.tar.gz", tmp_path).stderr
    assert restore(tmp_path / "node.tar.gz", tmp_path, "--recovery-key", key).returncode == 0
    assert_company_works(tmp_path)


def test_a_restore_takes_the_latest_working_folder_that_the_backup_has_whole(tmp_path, place):
    with nodes_with_commands(
        tmp_path / "first", 1, cluster={"backup_folders": [str(place)]}
    ) as nodes:
        project = Project(tmp_path / "project", nodes.leader())
        project.write(CHECK)
        grow = job("grow", "head -c 2M /dev/urandom >> data.db; wc -c < data.db", code=".")
        applied = project.apply(grow, {"kind": "backup", "name": "night", "place": str(place)})
        for _ in range(4):
            project.succeed("grow")
            back_up(nodes, "night")
        # The node loses the next state before the backup can copy it.
        project.succeed("grow")
        shutil.rmtree(project.node.data_dir / "working-folders")
        project.ctl("cluster", "backup", "run", "night")
        wait_for(lambda: "working folder" in project.try_ctl("cluster", "backup", "status").output)
    restored = restore(place, tmp_path, "--recovery-key", recovery_key_in(applied.stderr))
    assert "the working folder of default/grow is that of" in restored.stdout + restored.stderr
    with nodes_with_commands(tmp_path / "restored", 1) as nodes:
        project = Project(tmp_path / "project", nodes.leader())
        assert int(project.succeed("grow")["response"]) == 10 << 20


def test_a_restore_to_an_earlier_time_undoes_damage_to_a_working_folder(tmp_path, place):
    allowed = {"backup_folders": [str(place)]}
    with nodes_with_commands(tmp_path / "first", 1, cluster=allowed) as nodes:
        project = Project(tmp_path / "project", nodes.leader())
        project.write(CHECK)
        applied = project.apply(COUNTER, {"kind": "backup", "name": "night", "place": str(place)})
        for _ in range(2):
            project.succeed("counter")
            back_up(nodes, "night")
        at = rfc3339(SystemClock().now_us())
        project.apply(COUNTER | {"command": ": > runs"})
        project.succeed("counter")
        back_up(nodes, "night")
    key = recovery_key_in(applied.stderr)
    assert restore(place, tmp_path, "--recovery-key", key, "--at", at).returncode == 0
    with nodes_with_commands(tmp_path / "restored", 1) as nodes:
        assert Project(tmp_path / "project", nodes.leader()).succeed("counter")["response"] == "3\n"
