"""Tests that a YAML word such as `no` never becomes a boolean in free-form data unnoticed."""

from __future__ import annotations

import pytest

from app.cli.documents import read_documents
from app.cli.files import read_objects
from app.console.drafts import Draft
from app.console.widgets.schema_form import read_yaml

WORKFLOW = "name: w\ninputs: {country: no, dry: false}\nenabled: no\nnodes: {a: {type: join}}\n"
WARNING = ":2: the unquoted value no is read as false"
YAML = {"Content-Type": "application/yaml"}


@pytest.mark.parametrize("read", [read_documents, read_objects])
def test_the_command_line_warns_once(read, tmp_path, capsys):
    (path := tmp_path / "w.yaml").write_text(WORKFLOW + "kind: workflow\n")
    assert read(path, "workflow")[0]["inputs"]["country"] is False
    (line,) = capsys.readouterr().err.splitlines()
    assert WARNING in line


async def test_the_api_warns_about_data_and_refuses_a_boolean_as_text(client):
    created = await client.post("/api/v1/workflows", content=WORKFLOW, headers=YAML)
    assert created.json()["data"]["inputs"]["country"] is False
    assert WARNING in created.headers["X-Chronos-Warnings"]
    event = await client.post("/api/v1/events", content="a: 1\ncountry: no", headers=YAML)
    assert WARNING in event.headers["X-Chronos-Warnings"]
    for field in ("body: no", "headers: {country: no}"):
        job = f"name: j\nschedule: '@daily'\nwebhook: {{url: 'http://example.com', {field}}}"
        refused = await client.post("/api/v1/jobs", content=job, headers=YAML)
        assert refused.json()["error"]["details"][0]["field"].startswith("webhook.")


def test_a_draft_in_the_console_has_the_warning():
    (warning,) = Draft("w", "", 0, WORKFLOW).warnings()
    assert WARNING in warning["message"]


def test_a_word_typed_into_a_free_form_field_stays_text():
    assert (read_yaml("no", "inputs"), read_yaml("false", "inputs")) == ("no", False)
    assert read_yaml("no") is False
