"""Tests for the webhooks page: viewing, diagnosing, resending and converting captures."""

from __future__ import annotations

from typing import Any

from tests.kit.fixtures.responses.webhooks import BIN, CAPTURE


def test_the_page_shows_a_notice_without_a_bin(pages: Any, recorder: Any) -> None:
    recorder.answers["resources"] = []
    at = pages.open("webhook_studio.webhooks")
    assert not at.exception
    assert "No request bin yet" in at.markdown[1].value


def test_a_capture_is_shown_with_its_address(pages: Any, recorder: Any) -> None:
    recorder.answers["resources"] = [BIN]
    at = pages.open("webhook_studio.webhooks", capture=CAPTURE["id"])
    assert not at.exception
    assert at.code[0].value == "http://127.0.0.1:8080/in/default/hooks/KEY"
    assert '"ref": "main"' in at.code[1].value
    assert recorder.called("capture")[0][1] == {"revealed": False}


def opened(pages: Any, client: Any, view: str) -> Any:
    client.answers["resources"] = [BIN]
    at = pages.open("webhook_studio.webhooks", capture=CAPTURE["id"])
    at.session_state["capture_view"] = view
    at.run()
    assert not at.exception
    return at


def press(at: Any, label: str) -> None:
    next(button for button in at.button if button.label == label).click().run()
    assert not at.exception


def test_a_signature_is_explained(pages: Any, recorder: Any) -> None:
    at = opened(pages, recorder, "Signature")
    at.text_input[0].input("s3cret")
    press(at, "Check")
    ((args, options),) = recorder.called("diagnose_capture")
    assert (args, options) == (("default/hooks", CAPTURE["id"]), {"secret": "s3cret"})
    assert "does not have a valid GitHub signature" in at.error[0].value
    assert "The secret is another" in at.markdown[-1].value.replace("\\", "")


def test_a_capture_is_resent_with_changes(pages: Any, recorder: Any) -> None:
    at = opened(pages, recorder, "Send again")
    at.text_input[0].input("http://127.0.0.1:3000/")
    at.text_area[0].input("X-A: b\nX-Api-Key:")
    press(at, "Send")
    ((_, options),) = recorder.called("send_capture")
    assert options == {"url": "http://127.0.0.1:3000/", "headers": {"X-A": "b", "X-Api-Key": None}}
    assert any("**200** in 12 ms" in block.value for block in at.markdown)


def test_a_capture_is_converted_to_a_job(pages: Any, recorder: Any) -> None:
    at = opened(pages, recorder, "Use it")
    press(at, "Create the job")
    ((args, _),) = recorder.called("create_job")
    assert args == ({"name": "hooks"},)
    assert pages.went == [("job", {"id": "job_a"})]


def test_a_capture_is_compared_with_another(pages: Any, recorder: Any) -> None:
    at = opened(pages, recorder, "Compare")
    assert list(at.dataframe[-1].value["field"]) == ["body.ref"]


def test_a_new_bin_with_a_signature_scheme_needs_a_secret(pages: Any, recorder: Any) -> None:
    at = pages.open_part("webhook_studio.webhooks", "new_bin_dialog")
    at.text_input(key="bin_name").input("pushes").run()
    at.selectbox(key="bin_sender").set_value("github").run()
    assert at.button[-1].disabled
    at.text_input(key="bin_secret").input("s").run()
    at.button[-1].click().run()
    ((_, document), _) = recorder.called("create_resource")[0]
    assert document == {
        "name": "pushes",
        "namespace": "default",
        "webhook": "github",
        "secret": "s",
    }
