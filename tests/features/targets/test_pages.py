"""Tests for the editor forms of non-HTTP protocols, generated from their schemas."""

from __future__ import annotations

from typing import Any

from app.client.errors import ApiError
from tests.app.pages.test_pages import press, texts
from tests.features.resources.test_pages import field
from tests.kit.fixtures.pages import RecordingClient
from tests.kit.fixtures.responses.jobs import EXECUTION, JOB
from tests.kit.fixtures.responses.resources import CONNECTION

NATS = {"connection": "broker", "url": "", "subject": "orders", "delivery": "jetstream"}
NATS |= {"headers": {}, "body": "one\ntwo"}
MESSAGE = {name: value for name, value in JOB.items() if name != "webhook"}
MESSAGE |= {"dispatch": {"type": "nats", "nats": NATS}}
SENT = {"url": "nats:broker/orders", "method": "PUBLISH", "headers": {}, "body": "one\ntwo"}
SENT |= {"options": {"subject": "orders"}}
STORED = {"kind": "response", "at": None, "offset_ms": 1.0, "detail": {"stream": "JOBS"}}
RUN = EXECUTION | {
    "request": SENT,
    "attempts_detail": [
        EXECUTION["attempts_detail"][0] | {"status_code": 0, "steps": [STORED]}  # type: ignore[index]
    ],
}


def choose(at: Any, label: str) -> Any:
    act = next(group for group in at.button_group if group.label == "Each fire")
    return act.set_value(label).run(timeout=30)


def test_a_protocol_is_chosen_filled_in_and_saved(pages: Any, recorder: RecordingClient) -> None:
    at = choose(pages.open("jobs.editor"), "NATS")
    assert not at.exception
    connection = field(at, "selectbox", "Connection")
    assert connection.options == ["", "broker"], "a connection of another protocol is left out"
    connection.set_value("broker").run(timeout=30)
    field(at, "text_input", "Subject").set_value("orders.new").run(timeout=30)
    field(at, "text_area", "Headers").set_value("a: b").run(timeout=30)
    field(at, "text_area", "Body").set_value("one\ntwo").run(timeout=30)
    press(at, "Save")
    (((document,), _),) = recorder.called("create_job")
    assert "webhook" not in document
    assert document["dispatch"]["type"] == "nats"
    assert document["dispatch"]["nats"] == {
        "connection": "broker",
        "subject": "orders.new",
        "headers": {"a": "b"},
        "body": "one\ntwo",
    }


def test_arguments_may_repeat_and_span_lines(pages: Any, recorder: RecordingClient) -> None:
    at = choose(pages.open("jobs.editor"), "Kubernetes")
    field(at, "text_input", "Image").set_value("etl:2").run(timeout=30)
    field(at, "text_area", "Args").set_value("- -v\n- -v\n- |\n  a\n  b").run(timeout=30)
    field(at, "text_area", "Resources").set_value("limits: {cpu: 1}").run(timeout=30)
    press(at, "Save")
    (((document,), _),) = recorder.called("create_job")
    assert document["dispatch"]["kubernetes"] == {
        "image": "etl:2",
        "args": ["-v", "-v", "a\nb"],
        "resources": {"limits": {"cpu": 1}},
    }


def test_option_errors_are_shown_at_their_fields(pages: Any, recorder: RecordingClient) -> None:
    details = [
        {"field": "dispatch.nats", "reason": "needs one of connection and url", "hint": ""},
        {"field": "dispatch.nats.subject", "reason": "is missing", "hint": ""},
    ]
    recorder.refuse("create_job", ApiError("VALIDATION_ERROR", "no", details, 400))
    at = press(choose(pages.open("jobs.editor"), "NATS"), "Save")
    assert texts(at).count("is missing") == 1
    assert "needs one of connection and url" in texts(at)
    assert len(at.error) == 0, "they are not said above the form as well"


def test_a_draft_of_options_survives_navigation(pages: Any) -> None:
    at = choose(pages.open("jobs.editor"), "NATS")
    field(at, "text_input", "Subject").set_value("orders.new").run(timeout=30)
    at = pages.come_back(pages.leave(at))
    assert field(at, "text_input", "Subject").value == "orders.new"
    assert "Unsaved draft" in texts(at)


def test_a_missing_library_shows_the_install_command(pages: Any, recorder: RecordingClient) -> None:
    protocols = recorder.answers["protocols"]["protocols"]
    without = [
        protocol | {"lacks": "pip install 'chronos-cron[nats]' brings it"} for protocol in protocols
    ]
    recorder.answers["protocols"] = {"protocols": without}
    at = choose(pages.open("jobs.editor"), "NATS")
    assert "brings it" in at.warning[0].value


def test_a_heartbeat_is_edited_in_the_same_form(pages: Any, recorder: RecordingClient) -> None:
    at = choose(pages.open("jobs.editor"), "Runs elsewhere, reports here")
    field(at, "text_input", "Grace").set_value("10m").run(timeout=30)
    press(at, "Save")
    (((document,), _),) = recorder.called("create_job")
    assert document["dispatch"] == {"type": "heartbeat", "heartbeat": {"grace": "10m"}}


def test_the_run_page_shows_the_protocol_response(pages: Any, recorder: RecordingClient) -> None:
    recorder.answers["execution"] = RUN
    at = pages.open("executions.execution", id="exe_a")
    assert "stream JOBS" in texts(at)
    assert "HTTP" not in next(block.value for block in at.markdown if "Attempt 1" in block.value)
    press(at, "With a change")
    assert pages.went == [("again", {"id": "exe_a"})]


def test_a_message_is_replayed_with_another_body(pages: Any, recorder: RecordingClient) -> None:
    recorder.answers |= {"execution": RUN, "job": MESSAGE}
    recorder.answers["replay_execution"] = recorder.answers["replay_execution"] | {"request": SENT}
    at = pages.open("executions.again", id="exe_a")
    assert not [selectbox for selectbox in at.selectbox if selectbox.label == "Connection"]
    field(at, "text_area", "Body").set_value("three").run(timeout=30)
    press(at, "Run again")
    (_, options) = recorder.called("replay_execution")[-1]
    assert options["change"] == {"body": "three"}
    recorder.answers["job"] = JOB
    assert "uses a different protocol" in texts(pages.open("executions.again", id="exe_a"))


def test_a_connection_can_be_tested_and_takes_a_multiline_key(
    pages: Any, recorder: RecordingClient
) -> None:
    at = pages.open("resources.resources", id="connection/default/broker")
    field(at, "text_area", "Private key").set_value("-----BEGIN\nx").run(timeout=30)
    assert "BEGIN" not in field(at, "text_area", "YAML").value
    press(at, "Test")
    assert recorder.called("test_connection") == [(("default/broker",), {})]
    assert "works from chronos" in at.toast[0].value
    unchecked = {"warning": "the login was not checked"}
    recorder.answers["test_connection"] = recorder.answers["test_connection"] | unchecked
    assert "login was not checked" in press(at, "Test").warning[0].value
    refused = ApiError("CONFLICT", "default/broker does not work: Authorization Violation", [], 409)
    recorder.refuse("test_connection", refused)
    assert "Authorization Violation" in press(at, "Test").error[0].value
    assert CONNECTION["used_by"] == ["default/orders"]


def test_a_multiline_command_is_saved(pages: Any, recorder: RecordingClient) -> None:
    at = choose(pages.open("jobs.editor"), "Commands")
    assert not at.exception
    field(at, "text_area", "Run").set_value("cd /srv\n./dump").run(timeout=30)
    field(at, "text_area", "Env").set_value("PATH: /usr/bin").run(timeout=30)
    press(at, "Save")
    (((document,), _),) = recorder.called("create_job")
    command = document["dispatch"]["command"]
    assert command["run"] == "cd /srv\n./dump"
    assert command["env"] == {"PATH": "/usr/bin"}
    assert "memory" not in command
    assert (document["timeout"], document["retry_policy"]["max_attempts"]) == ("24h", 1)


def test_defaults_follow_the_target_type_and_are_shown_beside_save(pages: Any) -> None:
    def captions(at: Any) -> list[str]:
        return [caption.value for caption in at.caption]

    at = pages.open("jobs.editor")
    assert "3 attempts, stops after 5m" in captions(at)
    assert "1 attempt, stops after 24h" in captions(choose(at, "Commands"))
    at = pages.open("jobs.editor")
    field(at, "text_input", "Timeout").set_value("36h").run(timeout=30)
    assert "1 attempt, stops after 36h" in captions(choose(at, "Commands"))


def test_a_container_command_is_a_string_or_a_list(pages: Any, recorder: RecordingClient) -> None:
    at = choose(pages.open("jobs.editor"), "Container")
    assert not at.exception
    field(at, "text_input", "Image").set_value("alpine").run(timeout=30)
    field(at, "text_area", "Command").set_value("date -u").run(timeout=30)
    field(at, "number_input", "Memory").set_value(64).run(timeout=30)
    press(at, "Save")
    (((document,), _),) = recorder.called("create_job")
    container = {"image": "alpine", "command": "date -u", "memory": 64}
    assert document["dispatch"] == {"type": "container", "container": container}
    container["command"] = ["sh", "-c", "date -u"]
    recorder.answers["job"] = MESSAGE | {"dispatch": {"type": "container", "container": container}}
    at = pages.open("jobs.editor", id="job_a")
    assert field(at, "text_area", "Command").value == "- sh\n- -c\n- date -u\n"


def test_a_cloud_run_job_is_filled_in_and_saved(pages: Any, recorder: RecordingClient) -> None:
    at = choose(pages.open("jobs.editor"), "Google Cloud Run")
    assert not at.exception
    job = "projects/shop/locations/europe-west1/jobs/nightly"
    field(at, "text_input", "Job").set_value(job).run(timeout=30)
    field(at, "text_area", "Args").set_value("[--a, x, --b, x]").run(timeout=30)
    field(at, "number_input", "Tasks").set_value(3).run(timeout=30)
    press(at, "Save")
    (((document,), _),) = recorder.called("create_job")
    written = {"job": job, "args": ["--a", "x", "--b", "x"], "tasks": 3}
    assert document["dispatch"]["cloudrun"] == written
