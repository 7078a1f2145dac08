"""Runs template checks and backup jobs on a real worker, whose node allows no commands."""

from __future__ import annotations

from contextlib import closing

import pytest
from typer.testing import CliRunner

from app.cli.main import app
from app.client.api import ApiClient
from tests.kit.cluster import cluster, wait_for
from tests.kit.features.template_edits import SECRET, publish
from tests.kit.features.templates import labelled
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import press
from tests.kit.workers import WorkerProcess

pytestmark = pytest.mark.slow

CHECK = 'echo "password of ${#PASSWORD}: $PASSWORD"; ls -d "$SOURCE"'
ON_WORKER = ("--set", "worker_labels=pool=test", "--set", f"password={SECRET}")


@pytest.fixture(scope="module")
def client(tmp_path_factory):
    root = tmp_path_factory.mktemp("node")
    with cluster(root, 1) as nodes, closing(ApiClient(nodes.leader().url)) as client:
        worker = WorkerProcess(root, "db1", nodes.leader()).start()
        try:
            client.secrets.create({"name": "password", "value": "open-sesame"})
            wait_for(lambda: client.list_workers()["workers"])
            yield client
        finally:
            worker.stop()


def ctl(client, *arguments):
    return CliRunner().invoke(app, ["--url", client.url, *arguments])


def check(client, name, source, *options):
    return ctl(client, "template", "check", f"backup/{name}", "--set", f"source={source}", *options)


@pytest.mark.parametrize("target", ["command", "workflow"])
def test_a_check_runs_on_the_chosen_machine_and_leaves_nothing(client, target, tmp_path):
    publish(client, target, target, check=CHECK)
    failed = check(client, target, tmp_path / "missing", *ON_WORKER)
    assert (failed.exit_code, "No such file" in failed.output) == (1, True), failed.output
    passed = check(client, target, tmp_path, *ON_WORKER)
    assert passed.output == f"password of 11: ***\n{tmp_path}\nThe check passed on db1.\n"
    assert passed.exit_code == 0
    for path in ("jobs", "incidents", "dead-letters"):
        assert "-check-" not in str(client.request("GET", f"/api/v1/{path}"))


def test_a_check_that_cannot_finish_says_why(client):
    publish(client, "hangs", "command", check="echo started; sleep 600")
    publish(client, "unchecked", "command")
    for name, options, reason in (
        ("unchecked", ON_WORKER, "has no check"),
        ("hangs", (), "dispatcher.commands.modes"),
        ("hangs", ("--set", "worker_labels=host=x"), "no worker with host=x is connected"),
        ("hangs", (*ON_WORKER, "--timeout", "1s"), "The check failed"),
    ):
        result = check(client, name, "/", *options)
        assert (result.exit_code, reason in result.output) == (1, True), result.output


def test_the_form_offers_the_machines_and_checks_one(client):
    publish(client, "form", "command", check=CHECK)
    at = Pages(client).open("templates.template", ref="backup/form")
    assert "pool=test" in at.selectbox[0].options
    at.selectbox[0].set_value("pool=test")
    labelled(at.text_input, "Source").set_value("/").run()
    assert "passed on db1" in press(at, "Check").success[0].value


@pytest.mark.parametrize("kind", ["command", "workflow"])
def test_a_backup_job_shows_its_last_verified_copy(client, kind, tmp_path):
    measure = 'echo bytes=2048 >> "$CHRONOS_OUTPUT"'
    verify = 'cat outputs >> "$CHRONOS_OUTPUT"; grep -q =true outputs'
    where = {"labels": {"pool": "test"}, "directory": str(tmp_path)}
    once = {"retry_policy": {"max_attempts": 1}}
    nodes = {
        name: {"type": "script", "config": where | {"run": script}, **once}
        for name, script in (("backup", measure), ("check", verify))
    }
    options = {
        "command": where | {"run": f"{measure}; {verify}"},
        "workflow": {"nodes": nodes, "edges": ["backup -> check"]},
    }
    dispatch = {"type": kind, kind: options[kind]}
    job = client.jobs.create({"name": kind, "schedule": "@yearly", "dispatch": dispatch, **once})[
        "id"
    ]

    def status_after(copy, verified, more=""):
        lines = f"backup_copy={copy}\nbackup_verified={verified}\nbackup_restore=tar xf '{copy}'\n"
        (tmp_path / "outputs").write_text(lines + more)
        client.jobs.trigger(job, wait="1m")
        return ctl(client, "status", job).output

    assert client.jobs.read_copies(job) == {"verified": None, "unverified": None}
    assert "No verified copy" in status_after("/first", "false")
    assert "Warning" not in status_after("/a  b", "true")
    status = status_after("/third", "false")
    page = Pages(client).open("jobs.job", id=job)
    shown = " ".join(each.value for each in (*page.text, *page.code, *page.warning))
    for text in ("on db1, 2,048 bytes", "tar xf '/a  b'", "not verified: /third"):
        assert text in status
        assert text in shown.replace("\\", "")

    dump = "/shop-20270101T000000Z.dump"
    assert f"Last copy: {dump}" in status_after(dump, "false")
    older = "backup_last_copy=/older\nbackup_last_created_at=20200615T120000Z\n"
    status = status_after("/fourth", "false", f"{older}backup_last_restore_admin=load /older\n")
    for text in ("Last verified copy: /older", "2020-06-1", "runs as root:\n  load /older"):
        assert text in status
    assert "No verified copy" in status_after("/fifth", "false", "backup_last_copy=none\n")
    assert "Last verified copy: /sixth" in status_after("/sixth", "true")
