"""Workflows of all shapes go from YAML to the canvas and back; only what was edited changes."""

from __future__ import annotations

from difflib import ndiff
from random import Random
from typing import Any

import pytest

from app.formats.yaml_fields import read_object
from pages.workflows.canvas.edits import with_edit
from pages.workflows.canvas.graph import graph_of, steps_of
from tests.kit.graphs import SHAPES, graph, text_of

pytestmark = pytest.mark.slow

SEEDS = range(15)
STEPS = 10
"""So small are the graphs where there are a thousand."""


def _read(seed: int, steps_max: int = 40) -> tuple[str, dict[str, Any]]:
    text = text_of(graph(seed, steps_max), seed)
    return text, graph_of(read_object(text))


def _graph(text: str) -> tuple[list[tuple[str, str]], list[tuple[str, ...]]]:
    shown = graph_of(read_object(text))
    steps = [(one["id"], one["type"]) for one in shown["nodes"]]
    return steps, [tuple(one.values()) for one in shown["edges"]]


@pytest.mark.parametrize("shape", SHAPES)
def test_a_thousand_texts_come_back_from_the_canvas_to_the_letter(shape: str) -> None:
    for seed in range(SHAPES.index(shape), 1_000, len(SHAPES)):
        written = graph(seed, STEPS)
        text, shown = _read(seed, STEPS)
        assert [one["id"] for one in shown["nodes"]] == list(written.types)
        assert [(one["source"], one["target"]) for one in shown["edges"]] == written.edges
        last = shown["nodes"][-1]["id"]
        added = with_edit(
            text, {"do": "add", "id": "new", "type": "http", "after": last, "when": "true"}
        )
        assert added != text
        assert with_edit(added, {"do": "remove", "nodes": ["new"], "edges": []}) == text, seed


@pytest.mark.parametrize("seed", SEEDS)
def test_steps_that_are_moved_away_and_back_leave_the_text_as_it_was(seed: int) -> None:
    text, shown = _read(seed)
    steps = steps_of(read_object(text))
    placed = {
        one["id"]: [one["x"], one["y"]] for one in shown["nodes"] if "position" in steps[one["id"]]
    }
    away = with_edit(text, {"do": "move", "to": {name: [7, 8] for name in placed}})
    assert (away == text) is not bool(placed)
    assert with_edit(away, {"do": "move", "to": placed}) == text


@pytest.mark.parametrize("seed", SEEDS)
def test_what_is_drawn_anew_is_the_same_graph(seed: int) -> None:
    text, shown = _read(seed)
    drawn = ""
    for one in shown["nodes"]:
        drawn = with_edit(drawn, {"do": "add", "id": one["id"], "type": one["type"]})
    for edge in shown["edges"]:
        drawn = with_edit(drawn, {"do": "connect", **edge})
    assert _graph(drawn) == _graph(text)


@pytest.mark.parametrize("seed", SEEDS)
def test_an_edit_changes_only_the_lines_of_its_step(seed: int) -> None:
    text, shown = _read(seed)
    name = Random(seed).choice(shown["nodes"])["id"]
    moved = with_edit(text, {"do": "move", "to": {name: [7, 8]}})
    changed = [line for line in ndiff(text.split("\n"), moved.split("\n")) if line[0] in "+-"]
    assert 1 <= len(changed) <= 4, changed
    rest = with_edit(text, {"do": "remove", "nodes": [name], "edges": []}).split("\n")
    whole = iter(text.split("\n"))
    emptied = ("nodes:", "edges:")
    assert all(line in whole for line in rest if not line.startswith(emptied)), "in their order"
    assert name not in steps_of(read_object("\n".join(rest)))


@pytest.mark.parametrize(
    ("line", "failed"),
    [
        (
            "{source_node: a, target_node: b}",
            "{source_node: a, target_node: b, condition: failure}",
        ),
        ("a -> b", "'a -> b: failure'"),
    ],
)
def test_a_line_gets_another_condition_and_loses_it(line: str, failed: str) -> None:
    text = f"nodes: {{a: {{}}, b: {{}}}}\nedges:\n  - {line} # mine\n"
    edit = {"do": "when", "source": "a", "target": "b"}
    changed = with_edit(text, {**edit, "when": "failure"})
    assert changed == text.replace(line, failed)
    assert graph_of(read_object(changed))["edges"][0]["when"] == "failure"
    assert with_edit(changed, {**edit, "when": "success"}) == text


def test_steps_can_be_arranged_by_the_canvas_again() -> None:
    text = "nodes:\n  a: {type: job, position: {x: 1, y: 2}}\n  b: {type: job} # b\n"
    arranged = with_edit(text, {"do": "arrange"})
    assert arranged == "nodes:\n  a: {type: job}\n  b: {type: job} # b\n"
