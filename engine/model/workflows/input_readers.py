"""Finds the workflow steps that see another value when a resume changes an input."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection
from typing import Final

from engine.model.targets.workflow import Node, expressions_of
from engine.model.workflows.workflow import Graph

_OUTPUT_REFERENCE: Final = re.compile(
    r"""(?<![\w.])steps\s*(?:\.\s*(\w+)\b|\[\s*["']([\w-]+)["']\s*\])"""
    r"(?!\s*\.\s*(?:status|error)\b)"
)
_INPUT_REFERENCE: Final = re.compile(
    r"""(?<![\w.])inputs\b\s*(?:\.\s*(\w+)\b(?!\s*\()|\[\s*["']([\w-]+)["']\s*\])?"""
)


def output_readers(graph: Graph, steps: Collection[str]) -> set[str]:
    """Return the other steps that directly or indirectly read the output of one of `steps`.

    A step with a dynamic reference counts as reading every step that it follows.
    """
    if not steps:
        return set()
    readers = defaultdict[str, set[str]](set)
    for name, node in graph.nodes.items():
        for expression in () if node.compensates else expressions_of(node):
            for dotted, quoted in _OUTPUT_REFERENCE.findall(expression):
                readers[dotted or quoted].add(name)
    found, waiting = set[str](), [*steps]
    while waiting:
        source = waiting.pop()
        dynamic = graph.dynamic_readers and graph.dynamic_readers & graph.with_descendants([source])
        new = (readers[source] | dynamic) - found
        found |= new
        waiting += new
    return found.difference(steps)


def input_readers(graph: Graph, inputs: Collection[str]) -> set[str]:
    """Return the steps that read one of the inputs, directly or through another step's output.

    A step that uses `inputs` as a whole counts as reading every input.
    """
    if not inputs:
        return set()
    direct = {name for name, node in graph.nodes.items() if _reads_input(node, inputs)}
    return direct | output_readers(graph, direct)


def inputs_passed_on(step: Node, inputs: Collection[str], readers: Collection[str]) -> list[str]:
    """Return the inputs of a sub-workflow that a step computes from `inputs` or their readers."""
    passed = []
    for name, value in step.config.get("inputs", {}).items():
        part = Node(type=step.type, config={"value": value})
        sources = _OUTPUT_REFERENCE.findall("\n".join(expressions_of(part)))
        if _reads_input(part, inputs) or any("".join(source) in readers for source in sources):
            passed.append(name)
    return passed


def _reads_input(step: Node, inputs: Collection[str]) -> bool:
    return any(
        (dotted or quoted) in ("", *inputs)
        for expression in expressions_of(step)
        for dotted, quoted in _INPUT_REFERENCE.findall(expression)
    )
