"""Results move to cold storage, and everything still reads them."""

import hashlib
import json
import shutil
import signal

import pytest

from tests.kit.cluster import wait_for
from tests.kit.features.backups import back_up, wait_until_verified
from tests.kit.features.files import day, job
from tests.kit.features.results import (
    age_results,
    daily_table,
    fill_days,
    query_total,
    stored_results,
)
from tests.kit.projects import Project, nodes_with_commands
from tests.kit.servers.seaweedfs import SeaweedS3

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

YEAR = 365
RECOMPUTED_DAYS = 60
"""The upstream results of the earliest of these days are only in cold storage."""


@pytest.fixture
def seaweedfs(tmp_path):
    server = SeaweedS3(tmp_path / "s3", "company").start()
    yield server
    server.stop()


def move_now(project, nodes, depot, most):
    """Have the nodes look at cold storage, as they do every five minutes, and wait for that."""
    age_results(nodes.nodes)

    def counts():
        return [len(stored_results(node)) for node in nodes.nodes]

    def look():
        version = project.node.status()["applied_index"]
        project.apply(depot | {"description": f"as of {version}"})

    look()
    # On a busy machine, another node may take over the lead and finish the upload.
    wait_for(lambda: len(stored_results(nodes.leader())) <= most, 120, "the leader uploads")
    look()
    wait_for(lambda: max(counts()) <= most, 120, "the others delete their copies")


@pytest.mark.external
def test_nodes_keep_a_tenth_of_a_year_and_seaweedfs_the_rest(tmp_path, seaweedfs):
    with nodes_with_commands(tmp_path / "cluster", 3) as nodes:
        project = Project(tmp_path / "project", nodes.leader())
        project.apply(seaweedfs.connection("s3"), daily_table())
        fill_days(project, "sales", YEAR)
        wait_for(lambda: all(len(stored_results(node)) == YEAR for node in nodes.nodes))
        depot = {"kind": "depot", "name": "old", "connection": "s3", "place": "company/cold"}
        depot["after"] = "35d"
        move_now(project, nodes, depot, YEAR // 10)
        kept = len(stored_results(project.node))
        assert len(seaweedfs.names("cold/results")) == YEAR - kept

        follower = nodes.followers()[0]
        assert query_total(follower, where=f"run_date = '{day(200)}'") == 100
        assert len(stored_results(follower)) == kept + 1
        assert query_total(follower) == 100 * YEAR
        oldest = project.ctl("run", "files", "sales", "t.csv", "--date", day(YEAR)).stdout
        assert oldest == f"day,amount\n{day(YEAR)},100\n"

        move_now(project, nodes, depot, YEAR // 10)
        assert not project.node.request("GET", f"/api/v1/work?outstanding=true&since={day(YEAR)}")[
            "work"
        ]
        double = 'grep "$CHRONOS_DATE" "$CHRONOS_UPSTREAM/sales/t.csv" | sed "s/,100/,200/"'
        write = f'(echo day,amount; {double}) > "$CHRONOS_FILES/t.csv"'
        project.apply(job("doubled", write, dependencies=["sales"], schedule=None))
        fill_days(project, "doubled", RECOMPUTED_DAYS)
        assert query_total(project.node, "doubled") == 200 * RECOMPUTED_DAYS

        move_now(project, nodes, depot, 2 * (YEAR // 10))
        seaweedfs.stop(signal.SIGKILL)
        assert query_total(project.node, where=f"run_date >= '{day(7)}'") == 700
        assert "the cold storage old" in query_total(project.node)


def test_a_redaction_reaches_the_results_in_cold_storage_and_in_backups(tmp_path):
    (store := tmp_path / "store").mkdir()
    with nodes_with_commands(
        tmp_path / "node", 1, cluster={"backup_folders": [str(store)]}
    ) as nodes:
        project = Project(tmp_path / "project", nodes.leader())
        project.apply(daily_table(before='echo hunter$((20+2)) > "$CHRONOS_FILES/leak"'))
        run = project.repair("sales", "--date", day(9))
        project.apply({"kind": "backup", "name": "night", "place": str(store / "backup")})
        wait_until_verified(project.node, "night")
        depot = {"kind": "depot", "name": "old", "place": str(store / "cold"), "after": "1d"}
        move_now(project, nodes, depot, 0)
        leak = hashlib.sha256(b"hunter22\n").hexdigest()
        assert len([*store.rglob(leak)]) == 2

        redaction = {"text": "hunter22", "runs": [run["id"]]}
        project.node.request("POST", "/api/v1/audit/redact", json=redaction)
        assert "redacted" in project.try_ctl("run", "files", run["id"], "leak").stderr
        back_up(nodes, "night")
        wait_for(lambda: not [*tmp_path.rglob(leak)], what="every copy is deleted")
        assert query_total(project.node) == 100

        # A directory that is not mounted has lost nothing.
        move_now(project, nodes, depot, 0)
        project.ctl("delete", "backup", "night")
        (store / "cold").rename(store / "unmounted")
        error = project.try_ctl("run", "files", run["id"], "t.csv").stderr
        assert ("the cold storage old" in error, "NO_LEADER" in error) == (True, False)


def test_cold_storage_with_the_only_copy_of_a_result_is_neither_deleted_nor_moved(tmp_path):
    (store := tmp_path / "store").mkdir()
    with nodes_with_commands(
        tmp_path / "node", 1, cluster={"backup_folders": [str(store)]}
    ) as nodes:
        project = Project(tmp_path / "project", nodes.leader())
        project.apply(daily_table())
        project.repair("sales", "--date", day(9))
        depot = {"kind": "depot", "name": "old", "place": str(store / "cold"), "after": "1d"}
        move_now(project, nodes, depot, 0)
        moved = depot | {"place": str(store / "colder")}
        project.write({"moved.json": json.dumps(moved)})

        shutil.copytree(store / "cold", store / "colder")
        for copy in store.glob("colder/results/*/*/*"):
            copy.write_text("interrupted")
        for change in (("delete", "depot", "old"), ("apply", "-f", project.folder / "moved.json")):
            assert "has the only copy of 1 result" in project.try_ctl(*change).stderr

        # A directory that is not mounted looks empty.
        shutil.rmtree(store / "colder")
        (store / "cold").rename(store / "colder")
        assert "cannot be read" in project.try_ctl("delete", "depot", "old").stderr
        project.apply(moved)
        assert query_total(project.node) == 100

        # The query has brought the result back to the node.
        project.ctl("delete", "depot", "old")
        assert query_total(project.node) == 100
