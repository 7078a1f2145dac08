"""Chooses the group `core` of the quick suite, which is what `make test` runs.

It has the main path of every feature, and the cheapest other modules according to the record of
CPU times. The choice needs no imports, so the other modules cost nothing.
"""

from __future__ import annotations

import re
from functools import cache
from pathlib import Path

from tests.kit import cpu_record

SHARE = 0.09
"""The share of the quick suite's recorded time that the cheapest modules may take.

A share selects the same modules on a fast and on a slow machine. With the main paths and the start
of pytest, the group takes less than a third of the quick suite's CPU time.
"""
IMPORT_SHARE = 0.0001
"""The cost of collecting one module, as a share of the quick suite. The record omits it."""
MAIN_PATH_MODULE = re.compile(r"tests/features/\w+/test_api\.py")
"""The quick tests of these modules are main paths without the marker `main_path`."""


def is_core_module(module: str, root: Path) -> bool:
    """Return whether all quick tests of a module are in the group. Those of a new module are."""
    if MAIN_PATH_MODULE.fullmatch(module):
        return True
    return not module.startswith("tests/tidy/") and module not in _left_out(root)


@cache
def _left_out(root: Path) -> frozenset[str]:
    """Return the recorded modules that are too expensive, or have no quick tests."""
    record = cpu_record.read(root)
    costs = {module: row["quick"] for module, row in record.items() if "quick" in row}
    total = sum(costs.values())
    left_out, spent = set(record), 0.0
    for module in sorted(costs, key=lambda module: (costs[module], module)):
        if not MAIN_PATH_MODULE.fullmatch(module):
            spent += costs[module] + IMPORT_SHARE * total
            if spent <= SHARE * total:
                left_out.remove(module)
    return frozenset(left_out)
