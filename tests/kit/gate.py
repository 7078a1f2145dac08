"""Chooses the modules of the extended suite that fill the rest of the gate's budget.

The cheap modules come first, then those of the changed code, and then the others, cheapest first.
`python -m tests.kit.gate COMMIT` names the modules of the changed code that do not fit.
"""

from __future__ import annotations

import re
import subprocess
import sys
from collections.abc import Collection, Iterable
from pathlib import Path
from typing import NamedTuple

from tests.kit import cpu_record
from tests.kit.shards import MODULE_S

CHEAP_S = 1.0
"""A module that takes no more CPU time than this runs after every change."""
_FEATURE = re.compile(r"(?:app/features|pages|tests/features)/(\w+)/")
_SHARED_CODE = re.compile(r"(?:tests/)?((?:app|engine|analytics)/\w+)/")


class Filling(NamedTuple):
    """The modules that the gate adds, and those of the changed code that it has no time for."""

    modules: set[str]
    postponed: list[str]


def changed_files(root: Path, since: str) -> list[str]:
    """Return the files that differ from a commit, including uncommitted and new ones."""
    commands = (
        ("diff", "--name-only", since, "--"),
        ("ls-files", "--others", "--exclude-standard"),
    )
    outputs = [subprocess.check_output(["git", *words], cwd=root, text=True) for words in commands]
    return "".join(outputs).splitlines()


def affected_paths(changed: Iterable[str]) -> tuple[str, ...]:
    """Return the changed files, and the folders that have their tests.

    >>> affected_paths(["pages/sql/sql.py"])
    ('pages/sql/sql.py', 'tests/features/sql/')
    """
    paths = set(changed)
    for path in [*paths]:
        if feature := _FEATURE.match(path):
            paths.add(f"tests/features/{feature[1]}/")
        elif package := _SHARED_CODE.match(path):
            paths.add(f"tests/{package[1]}/")
    return tuple(sorted(paths))


def fill_gate(root: Path, changed: Collection[str]) -> Filling:
    record, affected = cpu_record.read(root), affected_paths(changed)
    costs = {
        module: row["extended"] - row.get("gate", 0)
        for module, row in record.items()
        if "extended" in row
    }
    # The budget already has an estimate for each module without a record.
    unrecorded = [module for module in cpu_record.list_modules(root) if module not in record]
    filling = Filling({module for module in unrecorded if module.startswith(affected)}, [])

    def priority(module: str) -> tuple[bool, bool, float, str]:
        return costs[module] > CHEAP_S, not module.startswith(affected), costs[module], module

    spare_s = cpu_record.GATE_BUDGET_S - cpu_record.gate_seconds(root)
    for module in sorted(costs, key=priority):
        if costs[module] + MODULE_S <= spare_s:
            filling.modules.add(module)
            spare_s -= costs[module] + MODULE_S
        elif module.startswith(affected):
            filling.postponed.append(module)
    return filling


if __name__ == "__main__":
    checkout = Path.cwd()
    if postponed := fill_gate(checkout, changed_files(checkout, sys.argv[1])).postponed:
        heading = "== these tests of the changed code do not fit into the gate; --all runs them:"
        sys.stdout.write("\n".join([heading, *sorted(postponed), ""]))
