"""Recognizes Chronos's own YAML on the Import page, and points to where it can be used."""

from __future__ import annotations

from typing import Any

import streamlit as st

from app.console.session import Console
from app.console.widgets.layout import section
from app.formats.document import parse
from engine.core.errors import InvalidDocument
from pages.jobs.editor import open_in_editor


def chronos_documents(text: str) -> list[Any]:
    """Return the documents in a text if one of them is a Chronos job or workflow, else []."""
    if not any(key in text for key in ("webhook", "dispatch", "workflow")):
        return []
    try:
        documents = parse(text, "file", allow_ambiguous=True)
    except InvalidDocument:
        return []
    for document in documents:
        entries = document.get("jobs", document) if isinstance(document, dict) else document
        if any(map(_is_job_or_workflow, entries if isinstance(entries, list) else [entries])):
            return documents
    return []


def _is_job_or_workflow(document: Any) -> bool:
    return isinstance(document, dict) and (_is_job(document) or document.get("kind") == "workflow")


def _is_job(document: Any) -> bool:
    return "schedule" in document and any(
        isinstance(document.get(target), dict) for target in ("webhook", "dispatch")
    )


def show_chronos_yaml(console: Console, text: str, documents: list[Any]) -> None:
    """Offer to open a single job in the editor, and show how to apply any such file."""
    with section("This is Chronos YAML", "it needs no conversion", key="import_chronos"):
        is_one_job = (
            len(documents) == 1 and isinstance(documents[0], dict) and _is_job(documents[0])
        )
        if is_one_job and st.button("Open in the editor", type="primary", icon=":material/edit:"):
            open_in_editor(console, text)
        st.caption("To create or update everything in the file, run:")
        st.code("chronosctl apply -f jobs.yaml", language=None)
