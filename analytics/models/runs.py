"""The finished runs of one job, as models see them."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from typing import Any, Final

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray

_ARRAYS: Final = (*("ids", "at_us", "duration_ms", "lateness_ms", "failed", "attempts", "version"),)
_FOLLOWS: Final = "follows_experiment"


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Runs:
    """Arrays of equal length, oldest first.

    Attributes:
        ids: execution ids.
        at_us: fire times, microseconds UTC.
        duration_ms: start to end, milliseconds; nan for a run that never started.
        lateness_ms: fire time to start, milliseconds; nan likewise.
        failed: whether it ended as failed or unknown.
        attempts: how many attempts it took.
        version: the version of the job that ran.
        timezone: the job's IANA zone.
        follows_experiment: whether runs just before it were left out, because an experiment
            affected them; None if that is not known.
    """

    ids: NDArray[np.str_]
    at_us: NDArray[np.int64]
    duration_ms: NDArray[np.float64]
    lateness_ms: NDArray[np.float64]
    failed: NDArray[np.bool_]
    attempts: NDArray[np.int64]
    version: NDArray[np.int64]
    timezone: str = "UTC"
    follows_experiment: NDArray[np.bool_] | None = None

    def __len__(self) -> int:
        return len(self.at_us)

    @property
    def succeeded(self) -> NDArray[np.bool_]:
        """Which ran to a good end: the duration of a failure says how fast it failed."""
        return ~self.failed & ~np.isnan(self.duration_ms)

    def only(self, chosen: NDArray[np.bool_] | NDArray[np.intp] | slice) -> Runs:
        """Those that are chosen, by a mask, a stretch, or by their places, which may repeat."""
        names = _ARRAYS if self.follows_experiment is None else (*_ARRAYS, _FOLLOWS)
        return replace(self, **{name: getattr(self, name)[chosen] for name in names})

    @classmethod
    def of_table(cls, table: pa.Table, timezone: str) -> Runs:
        """From the columns of the history's `job_runs`."""

        def column(name: str, kind: type) -> NDArray[Any]:
            parts = [_numbers(part) for part in table.column(name).cast(pa.float64()).chunks]
            return np.concatenate(parts or [np.empty(0)]).astype(kind)

        return cls(
            ids=np.array(table.column("id").to_pylist(), dtype=str),
            at_us=column("at_us", np.int64),
            duration_ms=column("duration_ms", np.float64),
            lateness_ms=column("lateness_ms", np.float64),
            failed=column("failed", np.bool_),
            attempts=column("attempts", np.int64),
            version=column("job_version", np.int64),
            timezone=timezone,
            follows_experiment=column(_FOLLOWS, np.bool_)
            if _FOLLOWS in table.column_names
            else None,
        )

    @classmethod
    def of_values(cls, at_us: NDArray[np.int64], values: NDArray[np.float64]) -> Runs:
        """Runs of which only a value at each instant is known, taken for the duration."""
        size = len(at_us)
        return cls(
            ids=np.arange(size).astype(str),
            at_us=at_us,
            duration_ms=values,
            lateness_ms=np.zeros(size),
            failed=np.zeros(size, dtype=bool),
            attempts=np.ones(size, dtype=np.int64),
            version=np.ones(size, dtype=np.int64),
        )


def _numbers(values: pa.Array) -> NDArray[np.float64]:
    """Numbers with nan for null: not by `to_numpy`, which loads pandas, half a second of a node."""
    count, offset = len(values), values.offset
    valid, data = values.buffers()
    numbers = np.frombuffer(data, np.float64, count, offset * 8) if count else np.empty(0)
    if not values.null_count:
        return numbers
    bits = np.unpackbits(np.frombuffer(valid, np.uint8), bitorder="little")
    return np.where(bits[offset : offset + count], numbers, math.nan)
