"""Rolling window statistics that never use later values."""

from __future__ import annotations

from typing import Final

import numpy as np
from numpy.typing import NDArray

MAD_TO_DEVIATION: Final = 1.4826


def evaluation_points(at_us: NDArray[np.int64], stride: int) -> NDArray[np.int64]:
    """Return the indexes at which to re-evaluate a series, about every `stride` values.

    They are the boundaries of time blocks since the epoch whose length is a power of two. As long
    as the pace of the values is the same, they therefore do not depend on where the series starts.

    >>> evaluation_points(np.arange(0, 100, 10), 3)  # blocks of 32
    array([4, 7])
    """
    if len(at_us) < 2:
        return np.empty(0, dtype=np.int64)
    pace = max(1.0, float(np.median(np.diff(at_us)))) * stride
    block = 2 ** round(np.log2(pace))
    return np.flatnonzero(np.diff(at_us // block)) + 1


def rolling_rate(flags: NDArray[np.bool_], size: int) -> NDArray[np.float64]:
    """Return the fraction of true flags among the last `size`, including the current one.

    The result is NaN until there are `size` flags.

    >>> rolling_rate(np.array([True, False, False, True]), 2)
    array([nan, 0.5, 0. , 0.5])
    """
    rates = np.full(len(flags), np.nan)
    if len(flags) >= size:
        sums = np.concatenate(([0], np.cumsum(flags)))
        rates[size - 1 :] = (sums[size:] - sums[:-size]) / size
    return rates


def streak_lengths(flags: NDArray[np.bool_]) -> NDArray[np.int64]:
    """Return the number of consecutive true flags that end with each one.

    >>> streak_lengths(np.array([True, False, True, True]))
    array([1, 0, 1, 2])
    """
    indexes = np.arange(len(flags), dtype=np.int64)
    return indexes - np.maximum.accumulate(np.where(flags, -1, indexes))


def rolling_median(values: NDArray[np.float64], size: int, least: int) -> NDArray[np.float64]:
    """Return the median of up to `size` values before each one, or NaN if under `least`.

    >>> rolling_median(np.array([1.0, 5.0, 2.0, 9.0]), 3, 2)
    array([nan, nan,  3.,  2.])
    """
    if np.count_nonzero(~np.isnan(values[:-1])) < least:
        return np.full(len(values), np.nan)
    import pandas as pd  # takes a second to import, so keep it out of node startup

    return pd.Series(values).rolling(size, min_periods=least).median().shift(1).to_numpy()


def rolling_quantile(
    values: NDArray[np.float64], size: int, least: int, quantile: float = 0.5
) -> NDArray[np.float64]:
    """Return a quantile of up to `size` known values before each one, or NaN if under `least`.

    >>> rolling_quantile(np.array([1.0, 5.0, np.nan, np.nan, 9.0]), 2, 2)
    array([nan, nan,  3.,  3.,  3.])
    """
    is_known = ~np.isnan(values)
    if np.count_nonzero(is_known[:-1]) < least:
        return np.full(len(values), np.nan)
    import pandas as pd  # takes a second to import, so keep it out of node startup

    quantiles = pd.Series(values[is_known]).rolling(size, min_periods=least).quantile(quantile)
    return np.asarray(np.append(np.nan, quantiles.to_numpy())[np.cumsum(is_known) - is_known])


def rolling_deviation(
    values: NDArray[np.float64], centre: NDArray[np.float64], size: int, least: int
) -> NDArray[np.float64]:
    """Return a robust standard deviation of up to `size` values before each one.

    It is the median distance of the values from their own `centre`, times 1.4826. That factor makes
    it equal to the standard deviation for normal data.
    """
    return MAD_TO_DEVIATION * rolling_median(np.abs(values - centre), size, least)
