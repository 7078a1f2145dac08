"""Tests for the editor forms of non-HTTP protocols, generated from their schemas."""

from __future__ import annotations

import socket
from typing import Any

import pytest
from streamlit.testing.v1 import AppTest

from app.console.widgets.target import MAIN_TYPES, MORE
from app.features.targets.protocols_api import known_protocols
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.model.targets import PROTOCOLS
from engine.state.messages.executions import RecordExecutions
from tests.kit.console_forms import field
from tests.kit.fixtures.pages import Pages, pages_of
from tests.kit.page_node import press, texts
from tests.kit.served import ServedNode


@pytest.fixture(scope="module", autouse=True)
def connections(module_node: ServedNode) -> None:
    with pages_of(module_node.url) as pages:
        url = module_node.url.replace("http:", "nats:")
        pages.client.connections.create({"name": "broker", "url": url})
        pages.client.connections.create({"name": "web", "url": module_node.url})


def choose(at: AppTest, label: str) -> AppTest:
    act = next(group for group in at.button_group if group.label == "Target type")
    if label in MAIN_TYPES.values():
        return act.set_value(label).run(timeout=30)
    act.set_value(MORE).run(timeout=30)
    name = next(protocol["name"] for protocol in known_protocols() if protocol["title"] == label)
    return field(at, "selectbox", "Other target type").set_value(name).run(timeout=30)


def save(pages: Pages, at: AppTest, name: str) -> Any:
    """Save the editor's job under a name, and return the job as the node stores it."""
    field(at, "text_input", "Schedule").set_value("@daily")
    field(at, "text_input", "Name").set_value(name).run(timeout=30)
    assert not press(at, "Save").exception
    assert pages.went, texts(at)
    return pages.client.jobs.read(f"default/{name}")


def options(job: Any) -> dict[str, Any]:
    """Return the protocol options of a job that differ from their defaults."""
    protocol = job["dispatch"]["type"]
    model = PROTOCOLS[protocol].model_validate(job["dispatch"][protocol])
    return model.model_dump(mode="json", exclude_defaults=True)


def test_a_protocol_is_chosen_filled_in_and_saved(module_pages: Pages) -> None:
    at = choose(module_pages.open("jobs.editor"), "NATS")
    assert not at.exception
    connection = field(at, "selectbox", "Connection")
    assert connection.options == ["", "broker"], "a connection of another protocol is left out"
    connection.set_value("broker")
    field(at, "text_input", "Subject").set_value("orders.new")
    field(at, "text_area", "Headers").set_value("a: b")
    field(at, "text_area", "Body").set_value("one\ntwo")
    job = save(module_pages, at, "orders")
    assert "webhook" not in job
    assert job["dispatch"]["type"] == "nats"
    assert options(job) == {
        "connection": "broker",
        "subject": "orders.new",
        "headers": {"a": "b"},
        "body": "one\ntwo",
    }


@pytest.mark.slow
def test_arguments_may_repeat_and_span_lines(module_pages: Pages) -> None:
    at = choose(module_pages.open("jobs.editor"), "Kubernetes")
    field(at, "selectbox", "Connection").set_value("web")
    field(at, "text_input", "Image").set_value("etl:2")
    field(at, "text_area", "Args").set_value("- -v\n- -v\n- |\n  a\n  b")
    field(at, "text_area", "Resources").set_value("limits: {cpu: 1}")
    assert options(save(module_pages, at, "pod")) == {
        "connection": "web",
        "image": "etl:2",
        "args": ["-v", "-v", "a\nb"],
        "resources": {"limits": {"cpu": "1"}},
    }


@pytest.mark.slow
def test_option_errors_are_shown_at_their_fields(module_pages: Pages) -> None:
    at = choose(module_pages.open("jobs.editor"), "NATS")
    field(at, "text_input", "Name").set_value("incomplete")
    assert texts(press(at, "Save")).count("is missing]") == 1
    assert not at.error, "errors are not repeated above the form"
    field(at, "text_input", "Subject").set_value("orders.new")
    assert "connection and url must be set to identify the server]" in texts(press(at, "Save"))
    assert not at.error


@pytest.mark.slow
def test_a_draft_of_options_survives_navigation(module_pages: Pages) -> None:
    at = choose(module_pages.open("jobs.editor"), "NATS")
    field(at, "text_input", "Subject").set_value("orders.new").run(timeout=30)
    at = module_pages.come_back(module_pages.leave(at))
    assert field(at, "text_input", "Subject").value == "orders.new"
    assert "Not saved yet" in texts(at)


@pytest.mark.slow
def test_a_missing_library_shows_the_install_command(
    module_pages: Pages, monkeypatch: pytest.MonkeyPatch
) -> None:
    (nats,) = (protocol for protocol in known_protocols() if protocol["name"] == "nats")
    monkeypatch.setitem(nats, "lacks", "run pip install 'chronos-cron[nats]'")
    at = choose(module_pages.open("jobs.editor"), "NATS")
    assert "run pip install" in at.warning[0].value


@pytest.mark.slow
def test_a_heartbeat_is_edited_in_the_same_form(module_pages: Pages) -> None:
    at = choose(module_pages.open("jobs.editor"), "Heartbeat monitor")
    field(at, "text_input", "Grace").set_value("10m")
    job = save(module_pages, at, "external")
    assert (job["dispatch"]["type"], options(job)) == ("heartbeat", {"grace": "10m"})


@pytest.mark.slow
def test_a_message_shows_its_response_and_is_replayed_with_another_body(
    module_node: ServedNode, module_pages: Pages
) -> None:
    client, api_node = module_pages.client, module_node.api_node
    job = {"name": "message", "schedule": "@daily"}
    nats = {"connection": "broker", "subject": "orders", "body": "one\ntwo"}
    job_id = client.jobs.create(job | {"dispatch": {"type": "nats", "nats": nats}})["id"]
    run = client.jobs.trigger(job_id)["id"]
    api_node.begin(run)
    now = api_node.store.now_us()
    result = AttemptResult(
        execution_id=run,
        attempt=1,
        outcome=AttemptOutcome.SUCCESS,
        started_us=now,
        finished_us=now + 1500,
        trace='[["response",1000,{"stream":"JOBS"}]]',
    )
    api_node.store.apply(RecordExecutions(results=(result,)))
    assert api_node.history.wait_for(api_node.store.index, 60)
    at = module_pages.open("executions.execution", id=run)
    assert "stream JOBS" in texts(at)
    assert "HTTP" not in next(block.value for block in at.markdown if "Attempt 1" in block.value)
    press(at, "Run with changes")
    assert module_pages.went == [("again", {"id": run})]

    at = module_pages.open("executions.again", id=run)
    assert not [selectbox for selectbox in at.selectbox if selectbox.label == "Connection"]
    field(at, "text_area", "Body").set_value("three").run(timeout=30)
    press(at, "Run anyway")
    replay = client.executions.read(module_pages.went[-1][1]["id"])
    assert replay["change"] == {"body": "three"}
    client.jobs.update(job_id, job | {"webhook": {"url": module_node.url}})
    assert "uses a different protocol" in texts(module_pages.open("executions.again", id=run))


@pytest.mark.slow
def test_a_connection_can_be_tested_and_takes_a_multiline_key(module_pages: Pages) -> None:
    client = module_pages.client
    client.connections.create({"name": "tested", "url": client.url})
    at = module_pages.open("resources.resources", id="connection/default/tested")
    field(at, "text_area", "Private key").set_value("-----BEGIN\nx").run(timeout=30)
    assert "BEGIN" not in field(at, "text_area", "YAML").value
    assert "works from chronos" in press(at, "Test").toast[0].value
    client.connections.patch("tested", {"username": "ann", "password": "s3cret"})
    assert any("login was not checked" in warning.value for warning in press(at, "Test").warning)
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        client.connections.patch("tested", {"url": f"http://127.0.0.1:{closed.getsockname()[1]}"})
        assert "does not work" in press(at, "Test").error[0].value


@pytest.mark.slow
def test_a_multiline_command_is_saved_with_the_defaults_of_commands(module_pages: Pages) -> None:
    at = module_pages.open("jobs.editor")
    assert "3 attempts, timeout 5m" in texts(at)
    assert "1 attempt, timeout 24h" in texts(choose(at, "Command"))
    field(at, "text_area", "Run").set_value("cd /srv\n./dump")
    field(at, "text_area", "Env").set_value("PATH: /usr/bin")
    job = save(module_pages, at, "dump")
    assert options(job) == {"run": "cd /srv\n./dump", "env": {"PATH": "/usr/bin"}}
    assert (job["timeout"], job["retry_policy"]["max_attempts"]) == ("24h", 1)


@pytest.mark.slow
def test_sandbox_options_are_shown_and_saved_only_in_that_mode(module_pages: Pages) -> None:
    at = choose(module_pages.open("jobs.editor"), "Command")
    assert "Memory" not in [number.label for number in at.number_input]
    field(at, "text_area", "Run").set_value("date")
    field(at, "selectbox", "Mode").set_value("sandbox").run(timeout=30)
    field(at, "number_input", "Memory").set_value(64).run(timeout=30)
    field(at, "selectbox", "Mode").set_value("host").run(timeout=30)
    assert options(save(module_pages, at, "unboxed")) == {"run": "date"}


@pytest.mark.slow
def test_an_entered_timeout_is_kept_when_the_target_type_changes(module_pages: Pages) -> None:
    at = module_pages.open("jobs.editor")
    field(at, "text_input", "Timeout").set_value("36h").run(timeout=30)
    assert "1 attempt, timeout 36h" in texts(choose(at, "Command"))


@pytest.mark.slow
def test_a_container_command_is_a_string_or_a_list(module_pages: Pages) -> None:
    at = choose(module_pages.open("jobs.editor"), "Container")
    field(at, "text_input", "Image").set_value("alpine")
    field(at, "text_area", "Command").set_value("date -u")
    field(at, "number_input", "Memory").set_value(64)
    job = save(module_pages, at, "container")
    assert options(job) == {"image": "alpine", "command": "date -u", "memory": 64}
    container = {"command": ["sh", "-c", "date -u"]}
    module_pages.client.jobs.patch(job["id"], {"dispatch": {"container": container}})
    at = module_pages.open("jobs.editor", id=job["id"])
    assert field(at, "text_area", "Command").value == "- sh\n- -c\n- date -u\n"


@pytest.mark.slow
def test_a_cloud_run_job_is_filled_in_and_saved(module_pages: Pages) -> None:
    at = choose(module_pages.open("jobs.editor"), "Google Cloud Run")
    field(at, "selectbox", "Connection").set_value("web")
    job = "projects/shop/locations/europe-west1/jobs/nightly"
    field(at, "text_input", "Job").set_value(job)
    field(at, "text_area", "Args").set_value("[--a, x, --b, x]")
    field(at, "number_input", "Tasks").set_value(3)
    written = {"connection": "web", "job": job, "args": ["--a", "x", "--b", "x"], "tasks": 3}
    assert options(save(module_pages, at, "cloud")) == written
