"""Marks the values of a small chart at which the job's code changed."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import groupby, islice, pairwise
from operator import itemgetter
from statistics import median
from typing import Final

from analytics.charts.parts import Figure
from app.console.session import Console
from pages.files.code_reference import code_label
from pages.jobs.code_changes import digest_of
from pages.jobs.recent_runs import RecentRuns
from pages.jobs.shown_job import ShownJob

LABEL_SHARE: Final = 0.25
"""The share of a chart's width that a label takes. A mark that is closer to the next has none."""
LABEL_HEIGHT_PX: Final = 20
VALUES_MIN: Final = 4
VALUES_MAX: Final = 10
"""How many values on each side of a change of code are compared."""
NOTABLE_CHANGE: Final = 0.1
_GREY: Final = "#8A93A3"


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


def effect_of_code(values: Sequence[float], codes: Sequence[str]) -> str:
    """Return Markdown that says how the latest change of code has moved a cost, or "".

    Both arguments begin with the latest run. Values that overlap could differ by chance.

    >>> effect_of_code([59, 60, 58, 59, 100, 99, 101, 100], ["2c91"] * 4 + ["77aa"] * 4)
    ':green[-41% since code 2c91]'
    >>> effect_of_code([59, 60, 58, 99, 100, 99, 101, 100], ["2c91"] * 4 + ["77aa"] * 4)
    ''
    """
    by_code = groupby(zip(codes, values, strict=True), key=itemgetter(0))
    sides = [[value for _, value in group][:VALUES_MAX] for _, group in islice(by_code, 2)]
    if not (codes[0] and sides[1:]) or min(map(len, sides)) < VALUES_MIN:
        return ""
    after, before = sides
    is_separate = max(after) < min(before) or min(after) > max(before)
    change = median(after) / median(before) - 1 if median(before) else 0
    if not is_separate or abs(change) < NOTABLE_CHANGE:
        return ""
    color = "green" if change < 0 else "orange"
    return f":{color}[{change:+.0%} since {code_label(codes[0])}]"


def mark_code_changes(figure: Figure, runs: Sequence[str], codes: Mapping[str, str]) -> None:
    """Add a line at each value whose run had other code than the run of the value before it."""
    known = [(index, codes[run]) for index, run in enumerate(runs) if run in codes]
    changes = [now for before, now in pairwise(known) if now[1] and now[1] != before[1]]
    layout, positions = figure["layout"], figure["data"][0]["x"]
    free_until = 1.0
    for index, digest in reversed(changes):
        x, share = positions[index], index / (len(runs) - 1)
        line = {"color": _GREY, "width": 1, "dash": "dot"}
        layout["shapes"].append(
            {"type": "line", "x0": x, "x1": x, "yref": "paper", "y0": 0, "y1": 1, "line": line}
        )
        is_left = share >= LABEL_SHARE  # otherwise, there is no room on that side
        start = share - LABEL_SHARE * is_left
        if start + LABEL_SHARE <= free_until:
            free_until = start
            layout["margin"]["t"] = LABEL_HEIGHT_PX
            layout.setdefault("annotations", []).append(
                {
                    "text": code_label(digest),
                    "x": x,
                    "xanchor": "right" if is_left else "left",
                    "yref": "paper",
                    "y": 1,
                    "yanchor": "bottom",
                    "showarrow": False,
                    "font": {"size": 11},
                }
            )
