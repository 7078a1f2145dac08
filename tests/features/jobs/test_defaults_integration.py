"""A job means the same however it is written."""

import time
from collections import Counter
from datetime import UTC, datetime

import pytest

from engine.scheduler.planner import GRACE_US
from tests.kit.cluster import target, wait_for
from tests.kit.projects import Project, nodes_with_commands

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

ZONE = "America/Los_Angeles"
WORDS = "every day at 6:00"
COMPARED = (
    *("enabled", "schedule", "timezone", "timeout", "retry_policy", "guarantee", "concurrency"),
    *("missed_run_policy", "as_cron", "dispatch", "webhook"),
)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", ZONE)
        with nodes_with_commands(tmp_path_factory.mktemp("node"), 1) as nodes:
            patch.undo()  # the clients, and the node after a restart, are in another zone
            yield nodes.leader()


@pytest.fixture
def project(node, tmp_path):
    return Project(tmp_path / "project", node)


def read(node, name):
    return node.request("GET", f"/api/v1/jobs/default/{name}")


def add_in_every_form(project, prefix, line):
    """Create a job in each form, with its name in place of NAME. Return the names."""
    short, long, rest, added, step = names = [
        f"{prefix}-{form}" for form in ("short", "long", "rest", "added", "step")
    ]

    def command(name):
        return {"run": line.replace("NAME", name)}

    script = {"type": "script", "config": command(step)}
    project.apply(
        {"name": short, "schedule": WORDS, "command": command(short)["run"]},
        {
            "name": long,
            "schedule": WORDS,
            "dispatch": {"type": "command", "command": command(long)},
        },
        {"kind": "workflow", "name": step, "schedule": WORDS, "nodes": {"only": script}},
    )
    document = {"name": rest, "schedule": WORDS, "command": command(rest)}
    project.node.request("POST", "/api/v1/jobs", json=document)
    project.ctl("job", "add", added, "--schedule", WORDS, "--", command(added)["run"])
    return names


def test_every_form_of_a_command_is_stored_alike(project, node):
    *jobs, workflow = (read(node, name) for name in add_in_every_form(project, "stored", "true"))
    first, *others = ({name: job.get(name) for name in COMPARED} for job in jobs)
    assert others == [first] * len(others)
    assert (first["timeout"], first["retry_policy"]["max_attempts"]) == ("24h", 1)
    for job in (first, workflow):
        assert (job["enabled"], job["schedule"], job["timezone"]) == (True, "0 6 * * *", ZONE)
        assert (job["concurrency"], job["missed_run_policy"]) == ("forbid", "execute_one")


def add_request_in_every_form(project, prefix, server):
    """Create a job in each form, which calls the path with its name. Return the names."""
    short, webhook, http, added, step = names = [
        f"{prefix}-{form}" for form in ("url", "webhook", "http", "called", "http-step")
    ]

    def request(name):
        return {"url": f"{server}/{name}"}

    only = {"type": "http", "config": request(step)}
    project.apply(
        {"name": short, "schedule": WORDS, **request(short)},
        {"name": webhook, "schedule": WORDS, "webhook": request(webhook)},
        {"name": http, "schedule": WORDS, "dispatch": {"type": "http", "http": request(http)}},
        {"kind": "workflow", "name": step, "schedule": WORDS, "nodes": {"only": only}},
    )
    project.ctl("job", "add", added, "--schedule", WORDS, "--url", request(added)["url"])
    return names


def reschedule(node, names, schedule):
    for name in names:
        node.request("PATCH", f"/api/v1/jobs/default/{name}", json={"schedule": schedule})


def test_every_form_of_a_request_is_stored_alike(project, node):
    *names, _ = add_request_in_every_form(project, "stored", "http://127.0.0.1:9")
    jobs = [read(node, name) for name in names]
    for job in jobs:
        del job["webhook"]["url"]
    first, *others = ({name: job.get(name) for name in COMPARED} for job in jobs)
    assert others == [first] * len(others)
    assert (first["enabled"], first["timezone"], first["timeout"]) == (True, ZONE, "5m")


def test_a_heartbeat_gets_the_cluster_s_time_zone(project, node):
    project.ctl("job", "heartbeat", "watched", "--schedule", WORDS)
    project.ctl("job", "exec", "default/wrapped", "--create", "0 6 * * *", "--", "true")
    assert [read(node, name)["timezone"] for name in ("watched", "wrapped")] == [ZONE, ZONE]


def test_a_failure_in_a_pipe_ends_every_form_once(project, tmp_path):
    line = f"echo started >> {tmp_path}/NAME; false | gzip > /dev/null; echo on >> {tmp_path}/NAME"
    for name in add_in_every_form(project, "pipe", line):
        assert project.run(name)["status"] == "failed"
        assert (tmp_path / name).read_text() == "started\n"


def test_every_form_of_a_failing_request_is_sent_three_times(project, node):
    with target() as server:
        names = add_request_in_every_form(project, "failing", server.url)
        for name in names:
            server.failures[f"/{name}"] = 9
            node.request("POST", f"/api/v1/jobs/default/{name}/trigger")
        wait_for(lambda: all(read(node, name)["last_status"] == "failed" for name in names))
    assert Counter(each.path for each in server.arrivals) == {f"/{name}": 3 for name in names}


def test_no_form_overlaps_itself(project, node, tmp_path):
    line = f"echo begin >> {tmp_path}/NAME; sleep 2.5; echo end >> {tmp_path}/NAME"
    names = add_in_every_form(project, "slow", line)
    logs = [tmp_path / name for name in names]
    reschedule(node, names, "@every 1s")
    wait_for(lambda: all(log.exists() and log.read_text().count("end") > 1 for log in logs))
    reschedule(node, names, "@manually")
    assert {log.read_text()[:20] for log in logs} == {"begin\nend\n" * 2}


def test_every_form_makes_up_for_a_fire_time_during_a_restart(project, node, tmp_path):
    with target() as server:
        commands = add_in_every_form(project, "late", f"echo x >> {tmp_path}/NAME")
        requests = add_request_in_every_form(project, "late", server.url)
        due = datetime.fromtimestamp(int(time.time()) + 8, UTC)
        reschedule(node, commands + requests, f"@at {due.isoformat()}")
        node.stop()
        time.sleep(max(0, due.timestamp() - time.time()) + GRACE_US / 1e6)
        node.start()
        wait_for(node.healthy)
        wait_for(lambda: all(read(node, name)["last_status"] for name in commands + requests))
    assert [(tmp_path / name).read_text() for name in commands] == ["x\n"] * len(commands)
    assert sorted(each.path for each in server.arrivals) == sorted(f"/{name}" for name in requests)


def test_every_form_runs_again_after_a_crash(project, node, tmp_path):
    line = f"echo x >> {tmp_path}/NAME; test $CHRONOS_ATTEMPT != 1 || sleep 600"
    logs = [tmp_path / name for name in add_in_every_form(project, "crash", line)]
    for log in logs:
        node.request("POST", f"/api/v1/jobs/default/{log.name}/trigger")
    wait_for(lambda: all(log.exists() for log in logs))
    node.kill()
    node.start()
    wait_for(lambda: all(log.read_text() == "x\nx\n" for log in logs), 120)
    project.apply({"name": "later", "schedule": WORDS, "command": "true"})
    assert read(node, "later")["timezone"] == ZONE


@pytest.mark.parametrize(
    ("command", "error"),
    [
        ("test -f /absent && echo loaded", "exit status 1"),
        ("rows=$(cat /absent; echo partial); echo $rows", "exit status 1"),
        ("if (echo ERROR; seq 200000) | grep ERROR >/dev/null; then exit 3; fi", "exit status 3"),
        ("echo 'a | grep -q b' || grep -q c /etc/passwd", ""),
        ("yes | head -1", "set +o pipefail"),
        ("set +o pipefail; yes | head -1", ""),
        ({"run": "false | true; false; true", "shell": "/bin/sh"}, ""),
        ("#!/bin/bash\nfalse | true", ""),
    ],
    ids=["test", "substitution", "grep", "quoted", "closed", "remedy", "shell", "shebang"],
)
def test_any_failure_counts_unless_the_command_chooses_its_shell(project, request, command, error):
    name = f"strict-{request.node.callspec.id}"
    project.apply({"name": name, "schedule": "@manually", "command": command})
    run = project.run(name)
    assert error in run["error"] if error else run["status"] == "success"


@pytest.mark.parametrize(
    "grep", ["grep -q ERROR", "grep -iq 'a b'", "grep -m1 a", "/bin/egrep -e ERROR --quiet"]
)
def test_a_condition_that_pipefail_would_invert_is_refused(node, grep):
    document = {"name": "quiet", "schedule": WORDS, "command": f"if cat log | {grep}; then a; fi"}
    with pytest.raises(AssertionError, match="leave out -q"):
        node.request("POST", "/api/v1/jobs", json=document)


def test_a_document_cannot_pause_its_job(node):
    document = {"name": "halted", "schedule": WORDS, "command": "true", "paused": True}
    with pytest.raises(AssertionError, match="write enabled: false"):
        node.request("POST", "/api/v1/jobs", json=document)


def test_apply_names_each_change_and_keeps_only_the_zone_and_the_state(project, node):
    document = {"name": "edited", "schedule": WORDS, "command": "true"}
    project.apply(document | {"timeout": "5m", "timezone": "Asia/Tokyo", "enabled": False})
    project.write({"chronos.yaml": f"name: edited\nschedule: {WORDS}\ncommand: 'true'"})
    planned = project.try_ctl("apply", "-f", project.folder / "chronos.yaml", "--dry-run")
    for printed in (planned.stdout, project.apply().stdout):
        changes = [line for line in printed.splitlines() if "->" in line]
        assert changes == ["default/edited: timeout: 5m -> 24h"]
    job = read(node, "edited")
    assert (job["timezone"], job["enabled"]) == ("Asia/Tokyo", False)
