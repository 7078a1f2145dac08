"""Results on a disk that is too small for them."""

import pytest

from tests.kit.cluster import wait_for
from tests.kit.disks import small_disk
from tests.kit.features.files import day, job
from tests.kit.features.results import DAILY, query_total, stored_results
from tests.kit.projects import Project, nodes_with_commands

pytestmark = [pytest.mark.cluster, pytest.mark.external]

DISK_MB, RESULT_MB = 120, 3
ROWS = RESULT_MB * 1000 // 60
WRITE = f"""
    row="$CHRONOS_DATE-$(head -c 59980 /dev/zero | tr '\\0' x),1"
    (echo padding,amount; for n in $(seq {ROWS}); do echo "$row"; done) \\
        > "$CHRONOS_FILES/t.csv"
"""


def has_alarm(node):
    return "results_filling_disk" in str(node.status().get("alarm_details"))


def test_an_alarm_comes_first_and_cold_storage_then_takes_more_than_fits(tmp_path):
    (cold := tmp_path / "cold").mkdir()
    with (
        small_disk(tmp_path / "node" / "n1", DISK_MB),
        nodes_with_commands(tmp_path / "node", 1, cluster={"backup_folders": [str(cold)]}) as nodes,
    ):
        project = Project(tmp_path / "project", node := nodes.leader())
        project.apply(job("sales", WRITE, **DAILY))
        days = 0
        while not has_alarm(node):
            days += 1
            assert days < DISK_MB // RESULT_MB
            assert project.repair("sales", "--date", day(days))["status"] == "success"
        days += 1
        assert project.repair("sales", "--date", day(days))["status"] == "success"
        assert len(stored_results(node)) == days

        project.apply({"kind": "depot", "name": "old", "place": str(cold), "after": "3650d"})
        wait_for(lambda: len(stored_results(node)) < days and not has_alarm(node))
        total_days = DISK_MB // RESULT_MB + 5
        for ago in range(days + 1, total_days + 1):
            assert project.repair("sales", "--date", day(ago))["status"] == "success"
        assert query_total(node) == ROWS * total_days
