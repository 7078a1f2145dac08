"""Tests for the webhooks page: viewing, diagnosing, resending and converting captures."""

from __future__ import annotations

import httpx
import pytest
from streamlit.testing.v1 import AppTest

from tests.kit.fixtures.pages import Pages, pages_of
from tests.kit.page_node import press, unescaped_texts
from tests.kit.served import ServedNode
from tests.kit.tables import table_of

PAGE = "webhook_studio.webhooks"
HEADERS = {"X-Hub-Signature-256": f"sha256={'0' * 64}", "X-Api-Key": "canary"}


def create_bin(pages: Pages, name: str) -> str:
    """Create a request bin and return its URL."""
    return pages.client.url + pages.client.bins.create({"name": name})["capture_path"]


@pytest.fixture(scope="module")
def capture_id(module_node: ServedNode) -> str:
    """The ID of the second of two requests in the bin that the page shows first."""
    with pages_of(module_node.url) as pages:
        url = create_bin(pages, "hooks")
    httpx.post(url, json={"ref": "next"}, headers=HEADERS)
    return httpx.post(url, json={"ref": "main"}, headers=HEADERS).headers["X-Chronos-Capture"]


def opened(pages: Pages, capture_id: str, view: str) -> AppTest:
    at = pages.open(PAGE, capture=capture_id)
    at.session_state["capture_view"] = view
    assert not at.run().exception
    return at


def test_the_page_shows_a_notice_without_a_bin(pages: Pages) -> None:
    assert "No request bins yet" in unescaped_texts(pages.open(PAGE))


def test_a_capture_is_shown_redacted_with_its_address(module_pages: Pages, capture_id: str) -> None:
    client = module_pages.client
    at = module_pages.open(PAGE, capture=capture_id)
    assert at.code[0].value == client.url + client.bins.read("hooks")["capture_path"]
    assert '"ref": "main"' in at.code[1].value
    headers = table_of(at, "capture_headers")
    assert ("X-Api-Key", "***") in zip(headers["Header"], headers["Value"], strict=True)


def test_a_signature_is_explained(module_pages: Pages, capture_id: str) -> None:
    at = opened(module_pages, capture_id, "Signature")
    at.text_input[0].input("s3cret")
    press(at, "Check")
    assert "does not have a valid GitHub signature" in at.error[0].value
    assert "signed with another secret" in unescaped_texts(at)


@pytest.mark.slow
def test_a_capture_is_resent_with_changes(module_pages: Pages, capture_id: str) -> None:
    at = opened(module_pages, capture_id, "Resend")
    at.text_input[0].input(create_bin(module_pages, "receiver"))
    at.text_area[0].input("X-A: b\nX-Api-Key:")
    press(at, "Send")
    assert "**200** in " in unescaped_texts(at)
    headers = dict(module_pages.client.bins.read_capture("receiver", "latest")["headers"])
    assert headers["X-A"] == "b"
    assert "X-Api-Key" not in headers


def test_a_capture_is_converted_to_a_job(module_pages: Pages, capture_id: str) -> None:
    press(opened(module_pages, capture_id, "Convert"), "Create job")
    job = module_pages.client.jobs.read("default/hooks")
    assert "main" in job["webhook"]["body"]
    assert module_pages.went == [("job", {"id": job["id"]})]


def test_a_capture_is_compared_with_another(module_pages: Pages, capture_id: str) -> None:
    at = opened(module_pages, capture_id, "Compare")
    assert table_of(at, "capture_differences")["Field"] == ["body.ref"]


def test_a_new_bin_with_a_signature_scheme_needs_a_secret(module_pages: Pages) -> None:
    at = module_pages.open_part(PAGE, "new_bin_dialog")
    at.text_input(key="bin_name").input("pushes")
    at.selectbox(key="bin_sender").set_value("github").run()
    assert at.button[-1].disabled
    at.text_input(key="bin_secret").input("s").run()
    at.button[-1].click().run()
    created = module_pages.client.bins.read("pushes")
    assert (created["webhook"], created["secret"]) == ("github", "***")
