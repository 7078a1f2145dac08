"""The committed record of each test module's CPU time, which keeps the gate within its budget.

A row has a module's seconds in the quick suite, in the extended suite, and in the part of the
extended suite that the gate runs. `pytest --record-cpu` refreshes it.
"""

from __future__ import annotations

import csv
from pathlib import Path

from tests.kit.groups import has_gate_tests

FILE = Path("tests/budgets/cpu_seconds.csv")
COLUMNS = ("quick", "extended", "gate")

GATE_BUDGET_S = 1100
"""The CPU time of the gate's tests. It follows from the limit of 25 minutes: do not raise it.

On a machine half as fast as the one that records, two cores need 18 minutes for this much work.
Installation, the checks and waiting take the rest.
"""
UNRECORDED_MODULE_S = 2.0
"""The time that a new module counts as until the next refresh. Most quick modules take less."""

Record = dict[str, dict[str, float]]
"""Seconds by module and column. A column is absent if the module has no tests there."""


def read(root: Path) -> Record:
    """Return the record, without the modules that no longer exist."""
    with (root / FILE).open(newline="") as file:
        return {
            row["module"]: {column: float(row[column]) for column in COLUMNS if row[column]}
            for row in csv.DictReader(file)
            if (root / row["module"]).exists()
        }


def write(root: Path, record: Record) -> None:
    lines = [",".join(("module", *COLUMNS))]
    for module, row in sorted(record.items()):
        cells = [f"{row[column]:.1f}" if column in row else "" for column in COLUMNS]
        lines.append(",".join((module, *cells)))
    partial = (root / FILE).with_suffix(".partial")  # `make check` may be reading the record
    partial.write_text("\n".join(lines) + "\n")
    partial.replace(root / FILE)


def gate_seconds(root: Path) -> float:
    """Return the CPU time of the quick suite and of the group `gate`."""
    record = read(root)
    recorded = sum(row.get("quick", 0) + row.get("gate", 0) for row in record.values())
    # The modules of `make check` are never recorded.
    unrecorded = [
        module
        for module in list_modules(root)
        if module not in record and not module.startswith("tests/tidy/")
    ]
    return recorded + UNRECORDED_MODULE_S * len(unrecorded)


def unrecorded_gate_modules(root: Path) -> list[str]:
    """Return the modules of the group `gate` that have no time. These are too large to estimate."""
    record = read(root)
    return [
        module
        for module in list_modules(root)
        if has_gate_tests(root / module, root) and not _has_gate_time(record.get(module, {}))
    ]


def _has_gate_time(row: dict[str, float]) -> bool:
    is_only_quick = row.keys() == {"quick"}
    return "gate" in row or is_only_quick


def list_modules(root: Path) -> list[str]:
    """Return the paths of all test modules."""
    return sorted(path.relative_to(root).as_posix() for path in root.glob("tests/**/test_*.py"))
