"""Alert rules that attach the files of runs, judged by what the channels receive."""

import json
from base64 import b64decode

import pytest

from engine.core import limits
from tests.kit.cluster import wait_for
from tests.kit.mailbox import mailbox
from tests.kit.projects import Project, nodes_with_commands
from tests.kit.scripted_api import ApiResponse, scripted_api

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

WRITE = 'cd "$CHRONOS_FILES"; echo png > chart.png; echo 1 > a.csv; echo 2 > b.csv; echo 3 > c.txt'


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with nodes_with_commands(tmp_path_factory.mktemp("node"), 1) as nodes:
        yield nodes.leader()


@pytest.fixture
def project(node, tmp_path):
    return Project(tmp_path / "project", node)


def setup(project, name, address, command, attach, *, channel_namespace="default", **rule):
    channel = {"kind": "channel", "name": name, "namespace": channel_namespace, "address": address}
    rule = {"kind": "rule", "name": name, "on": ["succeeded", "failed"], "jobs": [name]} | rule
    project.apply(
        {"name": name, "schedule": "@yearly", "command": command},
        channel | {"reports_only": True},
        rule | {"channels": [f"{channel_namespace}/{name}"], "attach": attach},
    )


def address_of(server):
    return f"smtp://127.0.0.1:{server.port}?to=ann@example.com"


def received(server):
    """Return the text and the attachments of the first email."""
    wait_for(lambda: server.mails, what="an email")
    parts = [*server.mails[0][1].walk()]
    text = next(part for part in parts if part.get_content_type() == "text/plain")
    files = {p.get_filename(): p.get_payload(decode=True) for p in parts if p.get_filename()}
    return text.get_payload(decode=True).decode(), files


@pytest.mark.parametrize("status", [0, 1])
def test_an_email_has_the_files_that_the_rule_names(project, status):
    with mailbox() as server:
        name, command = f"plot{status}", f"{WRITE}; exit {status}"
        setup(project, name, address_of(server), command, ["chart.png", "*.csv", "a.csv"])
        project.run(name)
        text, files = received(server)
    assert files == {"chart.png": b"png\n", "a.csv": b"1\n", "b.csv": b"2\n"}
    assert "Not attached" not in text


def test_files_that_cannot_be_attached_are_named(project):
    size, count = limits.ATTACHMENTS_SIZE.maximum, limits.ATTACHMENTS.maximum
    command = (
        f'cd "$CHRONOS_FILES"; head -c {size + 1} /dev/zero > big; ln -s big link; '
        f"for n in $(seq 100 {100 + count}); do echo > $n.txt; done"
    )
    with mailbox() as server:
        setup(project, "odd", address_of(server), command, ["big", "link", "none.png", "*.txt"])
        assert "the file link was not stored" in project.run("odd")["error"]
        text, files = received(server)
    assert len(files) == count
    assert f"big, because it would exceed the {limits.ATTACHMENTS_SIZE.amount}" in text
    assert "link, because it was withheld" in text
    assert "none.png, because the run has no such file" in text
    assert f"{100 + count}.txt, because it would exceed the {limits.ATTACHMENTS.amount}" in text


def test_a_workflows_message_has_the_files_of_its_steps(project):
    steps = {"draw": {"type": "script", "config": {"run": WRITE}}}
    with mailbox() as server:
        setup(project, "flow", address_of(server), "true", ["chart.png"], jobs=["steps"])
        project.apply({"kind": "workflow", "name": "steps", "nodes": steps})
        project.ctl("job", "run", "steps", "--wait", "1m")
        assert received(server)[1] == {"draw-chart.png": b"png\n"}


def test_another_teams_channel_gets_no_files_unless_the_rule_names_their_namespace(project):
    with mailbox() as server:
        setup(project, "own", address_of(server), WRITE, ["a.csv"], channel_namespace="shop")
        project.succeed("own")
        text, files = received(server)
    assert (files, "the channel belongs to another namespace" in text) == ({}, True)


def test_a_service_of_apprise_gets_the_file_or_else_the_message_without_it(project):
    def respond(request):
        is_large = any(b64decode(file["base64"]) == b"3\n" for file in files_in(request))
        return ApiResponse(413 if is_large else 200, {})

    def files_in(request):
        return json.loads(request.body)["attachments"]

    with scripted_api(respond) as api:
        address = api.url.replace("http:", "json:")
        setup(project, "chat", address, WRITE, ["a.csv"])
        project.succeed("chat")
        wait_for(lambda: api.requests, what="the message")
        (file,) = files_in(api.requests[0])
        assert (file["filename"], b64decode(file["base64"])) == ("a.csv", b"1\n")

        setup(project, "chat", address, WRITE, ["c.txt"])
        project.succeed("chat")
        wait_for(lambda: len(api.requests) == 3, what="the message without its file")
        assert "refused c.txt" in json.loads(api.requests[2].body)["message"]


def test_an_empty_file_does_not_hold_back_a_message_of_apprise(project):
    with scripted_api(lambda _: ApiResponse(200, {})) as api:
        address = api.url.replace("http:", "json:")
        setup(project, "empty", address, 'touch "$CHRONOS_FILES/a.csv"', ["a.csv"])
        project.succeed("empty")
        wait_for(lambda: api.requests, what="the message")
    assert "not attached: a.csv" in json.loads(api.requests[0].body)["message"]
