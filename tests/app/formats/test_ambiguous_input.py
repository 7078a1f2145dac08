"""Tests that no entrance turns a YAML value such as `3.10` into another one."""

from __future__ import annotations

import pytest

from app.cli.documents import read_documents
from app.cli.files import read_objects
from app.console.drafts import Draft
from app.console.widgets.schema_form import read_yaml
from engine.core.errors import InvalidDocument

WORKFLOW = "name: w\ninputs: {python: 3.10, dry: no}\nenabled: no\nnodes: {a: {type: join}}\n"
REASON = ":2: the unquoted value 3.10 would be read as 3.1"
YAML = {"Content-Type": "application/yaml"}


@pytest.mark.parametrize("read", [read_documents, read_objects])
def test_the_command_line_refuses_it(read, tmp_path):
    (path := tmp_path / "w.yaml").write_text(WORKFLOW + "kind: workflow\n")
    with pytest.raises(InvalidDocument, match=REASON):
        read(path, "workflow")


async def test_the_api_refuses_it_and_a_boolean_as_text(client):
    refused = await client.post("/api/v1/workflows", content=WORKFLOW, headers=YAML)
    assert (refused.status_code, "would be read as 3.1" in refused.text) == (400, True)
    quoted = WORKFLOW.replace("3.10", "'3.10'")
    created = await client.post("/api/v1/workflows", content=quoted, headers=YAML)
    assert created.json()["data"]["inputs"] == {"python": "3.10", "dry": False}
    assert "X-Chronos-Warnings" not in created.headers
    for field in ("body: no", "headers: {country: no}"):
        job = f"name: j\nschedule: '@daily'\nwebhook: {{url: 'http://example.com', {field}}}"
        refused = await client.post("/api/v1/jobs", content=job, headers=YAML)
        assert refused.json()["error"]["details"][0]["field"].startswith("webhook.")


def test_a_draft_in_the_console_has_the_error():
    assert REASON in Draft("w", "", 0, WORKFLOW).read()[1]


def test_a_word_typed_into_a_free_form_field_stays_text():
    assert [read_yaml(text, "inputs") for text in ("no", "3.10", "false")] == ["no", "3.10", False]
    assert read_yaml("no") is False
