"""The series of the Numenta Anomaly Benchmark (Lavin and Ahmad, ICMLA 2015).

Under `CHRONOS_TEST_DATA`, it reads `anomaly/series.jsonl.gz`: the 17 CloudWatch and 11 artificial
series of that benchmark (MIT), one on each line, with the fields `name`, `timestamp` and `value`.
"""

from __future__ import annotations

import gzip
import json
import os
from dataclasses import dataclass
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

ROOT = Path(__file__).parents[2]
DATA = Path(os.environ.get("CHRONOS_TEST_DATA") or ROOT / "data/var/test-data")


@dataclass(frozen=True, slots=True, eq=False)
class Series:
    """A series of values and their times."""

    name: str
    at_us: NDArray[np.int64]
    value: NDArray[np.float64]


def load() -> list[Series]:
    """Load the 28 series."""
    series = []
    with gzip.open(DATA / "anomaly" / "series.jsonl.gz", "rt") as lines:
        for line in map(json.loads, lines):
            times_us = np.array(line["timestamp"], dtype="datetime64[us]").astype(np.int64)
            series.append(Series(line["name"], times_us, np.array(line["value"], dtype=float)))
    return series
