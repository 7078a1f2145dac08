"""Formats the rounds of a workload as a Markdown table."""

from __future__ import annotations

import math
from collections.abc import Iterable
from statistics import median

from tests.bench.compare.workloads import Round

REFERENCES = ("baseline", "release")
"""The candidates that ratios refer to."""


def table(rounds: dict[str, list[Round]]) -> str:
    """Return a row for each figure, with each candidate's median and range, and their ratios."""
    pairs = [
        (name, reference)
        for name in rounds
        for reference in REFERENCES
        if name not in REFERENCES and reference in rounds
    ]
    headings = [*rounds, *(f"{name} / {reference}" for name, reference in pairs)]
    lines = [_row(["", *headings]), _row(["---", *("---:" for _ in headings)])]
    labels = [label for results in rounds.values() for label in results[0].figures]
    for label in dict.fromkeys(labels):
        values = {
            name: [result.figures[label] for result in results if label in result.figures]
            for name, results in rounds.items()
        }
        ratios = [_ratio(values[name], values[reference]) for name, reference in pairs]
        lines.append(_row([label, *map(_median_and_range, values.values()), *ratios]))
    return "\n".join(lines)


def rounded(value: float) -> str:
    """Format a number with three significant digits."""
    decimals = 2 - math.floor(math.log10(abs(value))) if value else 0
    return f"{round(value, decimals):,.{max(0, decimals)}f}"


def _median_and_range(values: list[float]) -> str:
    if len(values) <= 1:
        return "".join(map(rounded, values))
    return f"{rounded(median(values))} ({rounded(min(values))} to {rounded(max(values))})"


def _ratio(values: list[float], references: list[float]) -> str:
    return f"{median(values) / median(references):.2f}x" if values and references else ""


def _row(cells: Iterable[str]) -> str:
    return f"| {' | '.join(cells)} |"
