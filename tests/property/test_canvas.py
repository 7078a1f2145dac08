"""Property tests for the workflow canvas: YAML round-trips, and edits stay local."""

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
"""Maximum number of steps in the test that generates a thousand graphs."""


def _read(seed: int, steps_max: int = 40) -> tuple[str, dict[str, Any]]:
    text = text_of(graph(seed, steps_max), seed)
    return text, graph_of(read_object(text))


def _graph(text: str) -> tuple[list[tuple[str, str]], list[tuple[str, ...]]]:
    canvas = graph_of(read_object(text))
    steps = [(node["id"], node["type"]) for node in canvas["nodes"]]
    return steps, [tuple(edge.values()) for edge in canvas["edges"]]


@pytest.mark.parametrize("shape", SHAPES)
def test_adding_and_removing_a_step_restores_a_thousand_texts_exactly(shape: str) -> None:
    for seed in range(SHAPES.index(shape), 1_000, len(SHAPES)):
        written = graph(seed, STEPS)
        text, canvas = _read(seed, STEPS)
        assert [node["id"] for node in canvas["nodes"]] == list(written.types)
        assert [(edge["source"], edge["target"]) for edge in canvas["edges"]] == written.edges
        last = canvas["nodes"][-1]["id"]
        added = with_edit(
            text, {"do": "add", "id": "new", "type": "http", "after": last, "when": "true"}
        )
        assert added != text
        assert with_edit(added, {"do": "remove", "nodes": ["new"], "edges": []}) == text, seed


@pytest.mark.parametrize("seed", SEEDS)
def test_moving_steps_away_and_back_restores_the_text(seed: int) -> None:
    text, canvas = _read(seed)
    steps = steps_of(read_object(text))
    placed = {
        node["id"]: [node["x"], node["y"]]
        for node in canvas["nodes"]
        if "position" in steps[node["id"]]
    }
    away = with_edit(text, {"do": "move", "to": {name: [7, 8] for name in placed}})
    assert (away == text) is not bool(placed)
    assert with_edit(away, {"do": "move", "to": placed}) == text


@pytest.mark.parametrize("seed", SEEDS)
def test_redrawing_a_workflow_yields_the_same_graph(seed: int) -> None:
    text, canvas = _read(seed)
    drawn = ""
    for node in canvas["nodes"]:
        drawn = with_edit(drawn, {"do": "add", "id": node["id"], "type": node["type"]})
    for edge in canvas["edges"]:
        drawn = with_edit(drawn, {"do": "connect", **edge})
    assert _graph(drawn) == _graph(text)


@pytest.mark.parametrize("seed", SEEDS)
def test_an_edit_changes_only_the_lines_of_its_step(seed: int) -> None:
    text, canvas = _read(seed)
    name = Random(seed).choice(canvas["nodes"])["id"]
    moved = with_edit(text, {"do": "move", "to": {name: [7, 8]}})
    changed = [line for line in ndiff(text.split("\n"), moved.split("\n")) if line[0] in "+-"]
    assert 1 <= len(changed) <= 4, changed
    remaining = with_edit(text, {"do": "remove", "nodes": [name], "edges": []}).split("\n")
    original = iter(text.split("\n"))
    emptied = ("nodes:", "edges:")
    assert all(line in original for line in remaining if not line.startswith(emptied)), (
        "in their order"
    )
    assert name not in steps_of(read_object("\n".join(remaining)))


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
def test_an_edge_condition_can_be_set_and_reset(line: str, failed: str) -> None:
    text = f"nodes: {{a: {{}}, b: {{}}}}\nedges:\n  - {line} # mine\n"
    edit = {"do": "when", "source": "a", "target": "b"}
    changed = with_edit(text, {**edit, "when": "failure"})
    assert changed == text.replace(line, failed)
    assert graph_of(read_object(changed))["edges"][0]["when"] == "failure"
    assert with_edit(changed, {**edit, "when": "success"}) == text


def test_auto_arrange_removes_manual_positions() -> None:
    text = "nodes:\n  a: {type: job, position: {x: 1, y: 2}}\n  b: {type: job} # b\n"
    arranged = with_edit(text, {"do": "arrange"})
    assert arranged == "nodes:\n  a: {type: job}\n  b: {type: job} # b\n"
