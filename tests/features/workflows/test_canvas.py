"""What the canvas sends is carried out once, in order, and can be undone; typing too."""

from __future__ import annotations

from hashlib import sha256
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from app.console import together
from app.console.yaml_drafts import YamlDraft
from pages.workflows.canvas import component
from pages.workflows.canvas.editor_state import CanvasState

TEXT = "nodes:\n  a: {type: http}  # first\n"


@pytest.fixture
def drawing() -> CanvasState:
    return CanvasState(YamlDraft("flow", TEXT, 1, TEXT), TEXT)


def _send(drawing: CanvasState, *edits: dict[str, Any], first: int | None = None) -> dict[str, Any]:
    begin = drawing.taken if first is None else first
    numbered = [{"number": begin + at, **one} for at, one in enumerate(edits)]
    drawing.take({"of": drawing.writing.identity, "edits": numbered})
    return drawing.data()


def _add(name: str) -> dict[str, Any]:
    return {"do": "add", "id": name, "type": "job"}


def test_an_edit_that_is_sent_twice_is_carried_out_once(drawing: CanvasState) -> None:
    _send(drawing, _add("b"))
    shown = _send(drawing, _add("b"), _add("c"), first=0)
    assert [one["id"] for one in shown["nodes"]] == ["a", "b", "c"]
    assert shown["taken"] == 2
    drawing.take({"of": "another text", "edits": [{"number": 9, **_add("d")}]})
    assert [one["id"] for one in drawing.data()["nodes"]] == ["a", "b", "c"]


def test_edits_and_typing_are_undone_in_their_order(drawing: CanvasState) -> None:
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
    shown = _send(drawing, redo, redo, redo)
    assert [one["id"] for one in shown["nodes"]] == ["a", "b", "c"]
    assert not shown["can_redo"]


def test_what_others_type_is_not_undone(drawing: CanvasState) -> None:
    drawing.writing.hear(TEXT, 1, TEXT)
    _send(drawing, _add("b"))
    mine = drawing.writing.text
    drawing.writing.hear(f"{mine}# by another\n", 1, TEXT)
    _send(drawing, {"do": "undo"})
    told = drawing.writing.told()
    assert (told["heard"], told["text"]) == (mine, TEXT), "the difference of these two is undone"


def test_what_a_form_changes_is_undone_too(drawing: CanvasState) -> None:
    drawing.put(("nodes", "a", "config", "url"), "http://h")
    assert drawing.writing.text == "nodes:\n  a: {type: http, config: {url: 'http://h'}}  # first\n"
    assert drawing.data()["can_undo"]
    _send(drawing, {"do": "undo"})
    assert drawing.writing.text == TEXT
    drawing.writing.text = "nodes:\n  a: &a {type: http}\n  b: *a\n"
    drawing.put(("nodes", "b", "timeout"), "1m")
    assert "alias" in drawing.fault


def test_while_the_text_cannot_be_read_its_last_graph_is_shown(drawing: CanvasState) -> None:
    drawing.data()
    drawing.writing.text = "nodes: ["
    shown = drawing.data()
    assert shown["read_only"]
    assert [one["id"] for one in shown["nodes"]] == ["a"]


def test_what_cannot_be_edited_is_said(drawing: CanvasState) -> None:
    drawing.writing.text = "nodes:\n  a: &a {type: http}\n  b: *a\n"
    shown = _send(drawing, {"do": "rename", "id": "b", "title": "B"})
    assert "alias" in drawing.fault
    assert shown["taken"] == 1


@pytest.mark.parametrize("part", [component, together])
def test_a_script_is_made_of_its_source(part: ModuleType) -> None:
    """Else `npm run build` in the source's folder was forgotten."""
    digest = sha256()
    for path in sorted((Path(str(part.__file__)).parent / "source").iterdir()):
        if path.suffix in (".js", ".jsx", ".css", ".json"):
            digest.update(path.read_bytes())
    assert part.SCRIPT.read_text(encoding="utf-8").startswith(f"/* Of {digest.hexdigest()};")
