"""The text of a workflow whose document names a folder as its code."""

from app.formats.workflow_text import workflow_document_from_text, workflow_source_text

TEXT = """\
name: nightly  # for finance
code: .
nodes:
  load: {type: script, config: {run: python load.py}}  # takes an hour
"""


def test_the_text_keeps_its_comments_and_names_the_packed_code():
    code = {"digest": "a" * 64}
    text = workflow_source_text(workflow_document_from_text(TEXT) | {"code": code})
    assert "# for finance" in text
    assert "# takes an hour" in text
    assert workflow_document_from_text(text)["code"] == code
