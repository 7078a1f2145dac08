"""A team keeps templates in Git, and other namespaces install and upgrade them."""

import subprocess

import pytest
import yaml

from tests.kit.cluster import wait_for
from tests.kit.command_jobs import ended
from tests.kit.git_server import WorkTree
from tests.kit.projects import Project, nodes_with_commands
from tests.kit.servers.gitea import USER, gitea

pytestmark = [pytest.mark.external, pytest.mark.cluster, pytest.mark.slow]

GREETING = """
kind: template
category: reporting
name: greeting
version: "{version}"
title: Greeting
changes: Says {word}.
code: .
variables:
  team: {{required: true}}
job:
  schedule: "@yearly"
  dispatch:
    type: command
    command: {{run: sh greet.sh, env: {{TEAM: "{{{{team}}}}"}}}}
"""
BACKUP = """
category: backup
name: settings
version: "1.0.0"
title: Settings backup
variables:
  source: {required: true}
  directory: {required: true}
job:
  schedule: "@daily"
  inputs: [{name: accept_change, type: boolean, default: false}]
  dispatch:
    type: command
    command:
      env:
        SOURCE: "{{source}}"
        DIRECTORY: "{{directory}}"
        KEEP: "2"
        ACCEPT_CHANGE: "${{ inputs.accept_change }}"
      run: |
        #!/bin/bash
        #include backup-file-job-1.sh
        extension=gz
        write_copy() { gzip <"$SOURCE" >"$partial"; }
        verify_copy() { gunzip <"$copy" | cmp - "$SOURCE"; }
        restore_command() { echo "gunzip <$(quoted "$copy") >restored"; }
        back_up
"""


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with nodes_with_commands(tmp_path_factory.mktemp("nodes"), 3) as started:
        yield started


def greeting(version, word):
    return {
        "greeting/template.yaml": GREETING.format(version=version, word=word),
        "greeting/greet.sh": f'echo "{word}, $TEAM"',
    }


def reference(namespace, version="1.0.0"):
    template = {"template": "reporting/greeting", "version": version}
    return {"name": "greet", "namespace": namespace, **template, "values": {"team": namespace}}


def output_of(node, namespace):
    run = ended(node, node.request("POST", f"/api/v1/jobs/{namespace}/greet/trigger")["id"])
    assert run["status"] == "success", run["error"]
    return run["response"].strip()


def test_a_pushed_template_is_installed_twice_and_upgraded_once(nodes, tmp_path):
    node, work = nodes.leader(), WorkTree(tmp_path)
    project = Project(tmp_path / "project", node)

    def sync_until(condition):
        node.request("POST", "/api/v1/repositories/templates/-/sync", json={})
        wait_for(lambda: condition(node.request("GET", "/api/v1/repositories/templates/-/status")))

    with gitea() as server:
        server.create_repository("templates")
        path = f"/{USER}/templates.git"
        remote = server.url.replace("://", f"://{USER}:{server.token}@") + path

        def push(files):
            commit = work.commit(files)
            work.git("push", "--quiet", remote, "main")
            return commit

        first = push(greeting("1.0.0", "Hello"))
        login = {"url": server.url, "username": USER, "password": server.token}
        project.apply({"kind": "connection", "name": "git", **login})
        added = project.ctl("template", "add-catalogue", path, "--connection", "git")
        assert "reporting/greeting 1.0.0" in added.output
        sync_until(lambda status: status["commit"] == first)

        project.apply(reference("shop"))
        project.ctl(
            "template",
            "install",
            "reporting/greeting",
            "-n",
            "zebra",
            "--name",
            "greet",
            "--set",
            "team=zebra",
        )
        assert (output_of(node, "shop"), output_of(node, "zebra")) == (
            "Hello, shop",
            "Hello, zebra",
        )

        push(greeting("1.0.0", "Hello") | {"greeting/greet.sh": "echo changed"})
        sync_until(lambda status: "nor can their code" in status["error"])
        second = push(greeting("1.1.0", "Welcome"))
        sync_until(lambda status: status["commit"] == second)
        assert output_of(node, "shop") == "Hello, shop"

    # Another leader has the code too, and needs no Git server.
    node.kill()
    node = project.node = nodes.leader()
    assert "1.1.0: Says Welcome." in project.apply(reference("shop", "1.1.0")).output
    assert (output_of(node, "shop"), output_of(node, "zebra")) == ("Welcome, shop", "Hello, zebra")
    project.ctl("template", "upgrade", "zebra/greet")
    assert output_of(node, "zebra") == "Welcome, zebra"

    exported = project.ctl("template", "export", "reporting/greeting", "--code", tmp_path / "code")
    copy = yaml.safe_load(exported.stdout) | {"name": "copy"}
    project.write({"copy.yaml": yaml.safe_dump(copy)})
    project.ctl("template", "publish", "-f", project.folder / "copy.yaml", "-n", "own")
    project.apply(reference("own", "1.1.0") | {"template": "reporting/copy"})
    assert output_of(node, "own") == "Welcome, own"


def test_a_teams_template_uses_the_backup_contract(nodes, tmp_path):
    project = Project(tmp_path, nodes.leader())
    project.write({"backup.yaml": BACKUP, "settings.ini": "a=1", "copies/.keep": ""})
    project.ctl("template", "publish", "-f", tmp_path / "backup.yaml")
    values = {"source": str(tmp_path / "settings.ini"), "directory": str(tmp_path / "copies")}
    project.apply(
        {"name": "settings", "template": "backup/settings", "version": "1.0.0", "values": values}
    )
    for _ in range(3):
        project.succeed("settings")
    assert len([*tmp_path.glob("copies/*.gz")]) == 2
    verified = wait_for(
        lambda: project.node.request("GET", "/api/v1/jobs/default/settings/copies")["verified"]
    )
    subprocess.run(["bash", "-c", verified["restore_command"]], cwd=tmp_path, check=True)
    assert (tmp_path / "restored").read_text() == "a=1"
