"""Divides a suite's modules into parts of equal recorded CPU time, for several machines."""

from __future__ import annotations

import argparse
import re
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path

from tests.kit import cpu_record

UNRECORDED_S = {"quick": cpu_record.UNRECORDED_MODULE_S, "extended": 10.0}
"""The time that a module without a record counts as, by suite."""
MODULE_S = 0.2
"""The cost of importing and setting up any module."""


def parse_shard(text: str) -> tuple[int, int]:
    match = re.fullmatch(r"(\d+)/(\d+)", text)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise argparse.ArgumentTypeError("give a shard's number and their count, such as 2/6")
    return int(match[1]), int(match[2])


def assign_shards(
    root: Path, suite: str, count: int, batch_of: Callable[[str], str]
) -> dict[str, int]:
    """Return each module's shard, from 1 to `count`. The modules of a batch stay together."""
    record, modules = cpu_record.read(root), cpu_record.list_modules(root)
    costs: defaultdict[str, float] = defaultdict(float)
    for module in modules:
        seconds = record[module].get(suite, 0) if module in record else UNRECORDED_S.get(suite, 0)
        costs[batch_of(module)] += seconds + MODULE_S
    loads, shards = dict.fromkeys(range(1, count + 1), 0.0), {}
    for batch, seconds in sorted(costs.items(), key=lambda cost: cost[1], reverse=True):
        shards[batch] = min(loads, key=loads.__getitem__)
        loads[shards[batch]] += seconds
    return {module: shards[batch_of(module)] for module in modules}
