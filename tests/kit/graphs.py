"""Seeded generators of workflow graphs: layered, diamond-shaped and wide."""

from __future__ import annotations

from dataclasses import dataclass
from random import Random

TYPES = ("http", "job", "condition", "script", "approval", "delay", "sql")
SHAPES = ("layered", "diamond", "wide")


@dataclass(frozen=True)
class Graph:
    """Step types in topological order, and the edges between the steps."""

    types: dict[str, str]
    edges: list[tuple[str, str]]


def graph(seed: int, steps_max: int = 40) -> Graph:
    """Return a random graph, whose shape depends on the seed."""
    chance = Random(seed)
    count = chance.randint(1, steps_max)
    names = [f"{chance.choice('abcxyz')}{index}" for index in range(count)]
    types = {name: chance.choice(TYPES) for name in names}
    shape = SHAPES[seed % len(SHAPES)]
    edges = []
    if shape == "layered":
        width = max(1, round(count**0.5))
        for index in range(width, count):
            layer = index // width * width
            before = names[layer - width : layer]
            edges += [
                (parent, names[index]) for parent in chance.sample(before, min(2, len(before)))
            ]
    elif shape == "diamond":
        top = 0
        while top < count - 1:
            sides = names[top + 1 : top + 1 + chance.randint(1, 4)]
            bottom = top + 1 + len(sides)
            edges += [(names[top], side) for side in sides]
            edges += [(side, names[bottom]) for side in sides if bottom < count]
            top = bottom
    else:
        edges = [(names[0], leaf) for leaf in names[1:]]
    return Graph(types, edges)


def text_of(workflow: Graph, seed: int) -> str:
    """Return a graph as hand-written YAML, with comments, blank lines and mixed styles."""
    chance = Random(seed)
    lines = ["# nightly", "kind: workflow", f"name: flow-{seed}", "", "nodes:  # what is done"]
    for name, kind in workflow.types.items():
        if chance.random() < 0.2:
            lines += ["", f"  # {name} comes here"]
        beside = chance.choice(["", "  # ask ann"])
        if chance.random() < 0.5:
            position = chance.choice(["", ", position: {x: 10, y: -20}"])
            lines.append(
                f"  {name}: {{type: {kind}, config: {{url: 'http://h/{name}'}}{position}}}{beside}"
            )
        else:
            lines += [f"  {name}:{beside}", f"    type: {kind}", '    name: "Ü, mine"']
            lines += chance.choice([[], ["    position:", "      x: 1  # left", "      y: 2.5"]])
            lines += chance.choice(
                [[], ["    config:", "      run: |", "        echo 1", "", "        # 2"]]
            )
    lines.append(chance.choice(["edges:", "edges: # in order"]) if workflow.edges else "edges: []")
    for source, target in workflow.edges:
        arrow = f"{source} -> {target}"
        ends = f"source_node: {source}, target_node: {target}"
        written = chance.choice(
            [[arrow], [f"{{{ends}}}"], [f"{{{ends}, condition: failure}}"], ends.split(", ")]
        )
        lines.append(f"  - {written[0]}{chance.choice(['', '  # then'])}")
        lines += [f"    {line}" for line in written[1:]]
    return "\n".join([*lines, *chance.choice([[], ["schedule: '0 2 * * *'"], ["", "# end"]]), ""])
