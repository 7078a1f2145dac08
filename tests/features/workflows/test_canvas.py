"""Tests that canvas edits are applied once and in order, and that edits can be undone."""

from __future__ import annotations

from hashlib import sha256
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from app.console import table, together
from app.console.bundles import STATIC
from app.console.drafts import Draft
from pages.sql import editor as sql_editor
from pages.workflows.canvas import component
from pages.workflows.canvas.editor_state import CanvasState

TEXT = "nodes:\n  a: {type: http}  # first\n"


@pytest.fixture
def drawing() -> CanvasState:
    return CanvasState(Draft("flow", TEXT, 1, TEXT), TEXT)


def _send(drawing: CanvasState, *edits: dict[str, Any], first: int | None = None) -> dict[str, Any]:
    begin = drawing.handled_edits if first is None else first
    numbered = [{"number": begin + index, **edit} for index, edit in enumerate(edits)]
    drawing.take({"of": drawing.writing.identity, "edits": numbered})
    return drawing.data()


def _add(name: str) -> dict[str, Any]:
    return {"do": "add", "id": name, "type": "job"}


def test_an_edit_that_is_sent_twice_is_applied_once(drawing: CanvasState) -> None:
    _send(drawing, _add("b"))
    data = _send(drawing, _add("b"), _add("c"), first=0)
    assert [node["id"] for node in data["nodes"]] == ["a", "b", "c"]
    assert data["taken"] == 2
    drawing.take({"of": "another text", "edits": [{"number": 9, **_add("d")}]})
    assert [node["id"] for node in drawing.data()["nodes"]] == ["a", "b", "c"]


def test_edits_and_typing_are_undone_in_order(drawing: CanvasState) -> None:
    _send(drawing, _add("b"))
    by_canvas = drawing.writing.text
    drawing.writing.text += "# typed\n"
    assert _send(drawing, _add("c"))["can_undo"]
    undo, redo = {"do": "undo"}, {"do": "redo"}
    _send(drawing, undo)
    assert drawing.writing.text == f"{by_canvas}# typed\n"
    _send(drawing, undo)
    assert drawing.writing.text == by_canvas
    assert not _send(drawing, undo, undo)["can_undo"]
    assert drawing.writing.text == TEXT
    data = _send(drawing, redo, redo, redo)
    assert [node["id"] for node in data["nodes"]] == ["a", "b", "c"]
    assert not data["can_redo"]


def test_undo_preserves_the_edits_of_other_users(drawing: CanvasState) -> None:
    drawing.writing.adopt_shared_text(TEXT, 1, TEXT)
    _send(drawing, _add("b"))
    own_text = drawing.writing.text
    drawing.writing.adopt_shared_text(f"{own_text}# by another\n", 1, TEXT)
    _send(drawing, {"do": "undo"})
    update = drawing.writing.editor_state()
    assert (update["heard"], update["text"]) == (own_text, TEXT), (
        "the difference of these two is undone"
    )


def test_form_changes_can_be_undone(drawing: CanvasState) -> None:
    drawing.put(("nodes", "a", "config", "url"), "http://h")
    assert drawing.writing.text == "nodes:\n  a: {type: http, config: {url: 'http://h'}}  # first\n"
    assert drawing.data()["can_undo"]
    _send(drawing, {"do": "undo"})
    assert drawing.writing.text == TEXT
    drawing.writing.text = "nodes:\n  a: &a {type: http}\n  b: *a\n"
    drawing.put(("nodes", "b", "timeout"), "1m")
    assert "alias" in drawing.error


def test_invalid_text_shows_the_last_valid_graph_read_only(drawing: CanvasState) -> None:
    drawing.data()
    drawing.writing.text = "nodes: ["
    data = drawing.data()
    assert data["read_only"]
    assert [node["id"] for node in data["nodes"]] == ["a"]


def test_an_unsupported_edit_sets_an_error(drawing: CanvasState) -> None:
    drawing.writing.text = "nodes:\n  a: &a {type: http}\n  b: *a\n"
    data = _send(drawing, {"do": "rename", "id": "b", "title": "B"})
    assert "alias" in drawing.error
    assert data["taken"] == 1


@pytest.mark.parametrize(
    ("part", "bundle"),
    [(component, "canvas"), (together, "together"), (sql_editor, "sql-editor"), (table, "table")],
)
def test_the_bundled_script_matches_its_source(part: ModuleType, bundle: str) -> None:
    """If this fails, run `npm run build` in the source directory."""
    digest = sha256()
    for path in sorted((Path(str(part.__file__)).parent / "source").iterdir()):
        if path.suffix in (".js", ".jsx", ".css", ".json"):
            digest.update(path.read_bytes())
    script = (STATIC / f"{bundle}.js").read_text(encoding="utf-8")
    assert script.startswith(f"/* Of {digest.hexdigest()};")
