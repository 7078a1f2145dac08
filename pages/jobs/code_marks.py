"""Marks the values of a small chart at which the job's code changed."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import groupby, islice, pairwise
from math import inf
from operator import itemgetter
from statistics import median
from typing import Final

from app.console.panel.small_chart import Label
from app.console.session import Console
from pages.files.code_reference import code_label
from pages.jobs.code_changes import digest_of
from pages.jobs.recent_runs import RecentRuns
from pages.jobs.shown_job import ShownJob

LABEL_SHARE: Final = 0.25
"""The share of a chart's width that a label takes. A mark that is closer to the next has none."""
VALUES_MIN: Final = 4
VALUES_MAX: Final = 10
"""How many values on each side of a change of code are compared."""
NOTABLE_CHANGE: Final = 0.1


def code_of_runs(console: Console, shown: ShownJob, recent: RecentRuns) -> dict[str, str]:
    """Return the hash of the code of each recent run and step, unless they share one version."""
    if not shown.job.get("code") or len({run.get("job_version") for run in recent.runs}) == 1:
        return {}
    versions = console.client.jobs.list_versions(shown.job["id"])["versions"]
    digests = {version["version"]: digest_of(version) for version in versions}
    codes = {}
    for run in recent.runs:
        if (digest := digests.get(run.get("job_version", 0))) is not None:
            codes[run["id"]] = digest
            for step in recent.steps.get(run["id"], {}).values():
                if step["status"] != "reused" and "execution_id" in step:
                    codes[step["execution_id"]] = digest
    return codes


def effect_of_code(values: Sequence[float], codes: Sequence[str]) -> float | None:
    """Return the share by which the latest change of code has moved a cost, if it clearly has.

    Both arguments begin with the latest run. Values that overlap could differ by chance.

    >>> effect_of_code([50, 51, 49, 50, 100, 99, 101, 100], ["2c91"] * 4 + ["77aa"] * 4)
    -0.5
    >>> effect_of_code([59, 60, 58, 99, 100, 99, 101, 100], ["2c91"] * 4 + ["77aa"] * 4)
    """
    by_code = groupby(zip(codes, values, strict=True), key=itemgetter(0))
    sides = [[value for _, value in group][:VALUES_MAX] for _, group in islice(by_code, 2)]
    if not (codes[0] and sides[1:]) or min(map(len, sides)) < VALUES_MIN:
        return None
    after, before = sides
    is_separate = max(after) < min(before) or min(after) > max(before)
    change = median(after) / median(before) - 1 if median(before) else 0
    return change if is_separate and abs(change) >= NOTABLE_CHANGE else None


def code_marks(
    positions: Sequence[float], runs: Sequence[str], codes: Mapping[str, str]
) -> list[Label]:
    """Return a mark at each value whose run had other code than the run of the value before it."""
    known = [(at, codes[run]) for at, run in zip(positions, runs, strict=True) if run in codes]
    changes = [now for before, now in pairwise(known) if now[1] and now[1] != before[1]]
    label_width = LABEL_SHARE * (positions[-1] - positions[0])
    marks, free_until = [], inf
    for at, digest in reversed(changes):
        has_room = at <= free_until
        marks.append(Label(at, code_label(digest) if has_room else ""))
        free_until = at - label_width if has_room else free_until
    return marks[::-1]
