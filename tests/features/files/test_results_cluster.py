"""Results outlast logs and retention, and whatever needs a lost one says so or makes it again."""

import hashlib

import pytest

from tests.kit.cluster import wait_for
from tests.kit.features.files import day, job, workflow
from tests.kit.features.results import (
    age_results,
    daily_table,
    fill_days,
    query_total,
    stored_results,
)
from tests.kit.projects import Project, nodes_with_commands

pytestmark = [pytest.mark.cluster, pytest.mark.slow]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    limit = {"logs": {"disk_max": "2MiB"}}
    with nodes_with_commands(tmp_path_factory.mktemp("node"), 1, history=limit) as nodes:
        yield nodes.leader()


@pytest.fixture
def project(node, tmp_path):
    return Project(tmp_path / "project", node)


def lose(node, content):
    (
        node.data_dir / "run-files/stored/default" / hashlib.sha256(content.encode()).hexdigest()
    ).unlink()


def outstanding(node, name):
    listed = node.request("GET", "/api/v1/work?outstanding=true")["work"]
    return [work["reason"] for work in listed if work["job"] == f"default/{name}"]


def test_no_log_displaces_a_result(project):
    large = job("large", 'head -c 3000000 /dev/urandom > "$CHRONOS_FILES/data"')
    project.apply(daily_table(), large, job("noisy", "head -c 4000000 /dev/urandom | base64"))
    fill_days(project, "sales", 2)
    project.succeed("large")
    age_results([project.node])
    results = stored_results(project.node)
    project.succeed("noisy")
    wait_for(lambda: "oldest logs deleted" in project.node.log())
    assert all(path.exists() for path in results)


def test_a_query_names_the_lost_days_and_a_plain_repair_makes_them_again(project, tmp_path):
    project.apply(daily_table("orders", before=f"echo $CHRONOS_DATE >> {tmp_path}/ran"))
    fill_days(project, "orders", 5)
    (tmp_path / "ran").unlink()
    for ago in (4, 3):
        lose(project.node, f"day,amount\n{day(ago)},100\n")
    assert f"t.csv of {day(4)}, {day(3)} was lost" in query_total(project.node, "orders")
    assert query_total(project.node, "orders", f"run_date > '{day(3)}'") == 200
    assert outstanding(project.node, "orders") == ["a file of its result is lost"] * 2
    project.repair("orders")
    assert (tmp_path / "ran").read_text().split() == [day(4), day(3)]
    assert (query_total(project.node, "orders"), outstanding(project.node, "orders")) == (500, [])


def test_a_repair_finds_the_lost_result_of_a_run_by_hand(project):
    project.apply(job("export", 'echo exported > "$CHRONOS_FILES/data"'))
    project.succeed("export")
    lose(project.node, "exported\n")
    assert project.files(project.repair("export")) == {"data": b"exported\n"}
    assert not outstanding(project.node, "export")


def test_a_repair_reuses_a_step_only_if_its_files_exist(project, tmp_path):
    project.write({"main.sh": ""})
    project.apply(
        workflow(
            "nightly",
            *("extract>load", "other>load"),
            extract=f'echo extract >> {tmp_path}/ran; echo rows > "$CHRONOS_FILES/data"',
            other=f'echo other >> {tmp_path}/ran; echo kept > "$CHRONOS_FILES/data"',
            load=f"test -e {tmp_path}/fixed && cp $CHRONOS_UPSTREAM/extract/data $CHRONOS_FILES",
        )
    )
    assert project.run("nightly")["status"] == "failed"
    lose(project.node, "rows\n")
    (tmp_path / "fixed").touch()
    assert project.files(project.repair("nightly"))["load/data"] == b"rows\n"
    assert sorted((tmp_path / "ran").read_text().split()) == ["extract", "extract", "other"]

    lose(project.node, "kept\n")
    assert project.files(project.repair("nightly"))["other/data"] == b"kept\n"
