"""Requests a plan of the night and describes it, for the command line and the console."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator
from datetime import datetime, tzinfo
from math import isclose
from typing import TYPE_CHECKING, Final, cast
from urllib.parse import quote

from app.sdk.chronos_client.course import data_of
from engine.core.english import counted

if TYPE_CHECKING:
    from app.client.api import ApiClient
    from app.sdk.chronos_client import types

MEASURES: Final = {"jobs": "Running jobs", "cpu": "CPU cores", "memory": "Memory in GiB"}
DEPENDENCY_EFFECT: Final = (
    "Each of these jobs will wait for the earlier one, and be skipped if that one fails."
)
TIMEOUT_S: Final = 180.0
_CRON_FIELDS: Final = 5


def request_plan(client: ApiClient, **fields: object) -> types.PlannedNight:
    response = client.send("POST", "/api/v1/night/plan", document=fields, timeout=TIMEOUT_S)
    return cast("types.PlannedNight", data_of(response))


def undo_plan(client: ApiClient, batch: str, key: str | None = None) -> types.BalanceDone:
    response = client.send("POST", f"/api/v1/night/{quote(batch, safe='')}/undo", key=key)
    return cast("types.BalanceDone", data_of(response))


def add_dependencies(client: ApiClient, offers: Iterable[types.OfferedDependency]) -> int:
    """Declare offered dependencies, and return their number. A job that was edited is refused."""
    edited = [
        client.jobs.patch(
            offer["job"],
            {"dependencies": {"depends_on": [offer["after"]]}},
            comment="declared the order that a plan observed",
            if_match=offer["version"],
        )
        for offer in offers
    ]
    return len(edited)


def comparison(
    night: types.PlannedNight, zone: tzinfo | None = None
) -> Iterator[tuple[str, str, str]]:
    """Yield each figure's title, and its values before and after the moves."""
    before, after = night["before"], night["after"]
    machines = sorted(before["peaks"], key=lambda name: -before["peaks"][name])
    changed = [
        name for name in machines if not isclose(before["peaks"][name], after["peaks"][name])
    ]
    for name in changed or machines[:1]:
        title = f"{MEASURES[night['measure']]} at the peak on {name}"
        yield title, f"{before['peaks'][name]:.4g}", f"{after['peaks'][name]:.4g}"
    if before["end"]:
        old, new = (
            datetime.fromisoformat(side["end"]).astimezone(zone) for side in (before, after)
        )
        yield f"Latest end of a planned job ({old:%Z})", f"{old:%H:%M}", f"{new:%H:%M}"
    for name, share in before["deadlines"].items():
        yield f"Nights done by {name}", f"{share:.0%}", f"{after['deadlines'][name]:.0%}"


def reversal_warning(night: types.PlannedNight) -> str:
    """Return the sentence that introduces the reversed pairs, or "" if there are none."""
    if not (total := night["reversed_total"]):
        return ""
    listed = len(night["reversed"])
    warning = (
        f"This plan changes the order of {counted(total, 'pair')} of jobs. A job that reads the "
        "results of an earlier one may then get old data."
    )
    return f"{warning} The first {listed:,} are listed." if listed < total else warning


def start_change(move: types.NightMove) -> str:
    """Return a move's old and new times of day, or "" if a schedule does not list them.

    >>> start_change({"current": "0 1 * * *", "schedule": "55 1 * * 1-5"})
    '01:00 → 01:55'
    >>> start_change({"current": "0 1,13 * * *", "schedule": "5 1,13 * * *"})
    '01:00, 13:00 → 01:05, 13:05'
    >>> start_change({"current": "0 */2 * * *", "schedule": "5 */2 * * *"})
    ''
    """
    times = []
    for fields in (move["current"].split(), move["schedule"].split()):
        if len(fields) != _CRON_FIELDS:
            return ""
        minute, hours = fields[0], fields[1].split(",")
        if not all(number.isdecimal() for number in (minute, *hours)):
            return ""
        times.append(", ".join(f"{int(hour):02}:{int(minute):02}" for hour in hours))
    return " → ".join(times)


def midnight_notice(night: types.PlannedNight) -> str:
    """Return a sentence about the moves across midnight, or "" if there are none."""
    if not (count := sum("covers" in move for move in night["moves"])):
        return ""
    return (
        f"The plan takes {counted(count, 'job')} across midnight. Each run keeps its period, for "
        "which covers: day becomes previous-day."
    )


def outcome_lines(outcome: types.NightOutcome) -> Iterator[str]:
    for machine, predicted in outcome["predicted"].items():
        real = outcome["measured"].get(machine)
        measured = "no full night yet" if real is None else f"{real:.4g} measured"
        title = f"{MEASURES[outcome['measure']]} at the peak on {machine}"
        yield f"{title}: {predicted:.4g} predicted, {measured}"


def git_patch(night: types.PlannedNight) -> str:
    """Return the fields to set in the files of the jobs that are managed in Git, as YAML."""
    return "---\n".join(
        f"# {move['job']}\nschedule: {json.dumps(move['schedule'])}\n"
        f"window: {move['window']}\nwindow_start: fixed\n"
        + (f"covers: {move['covers']}\n" if "covers" in move else "")
        for move in night["git_moves"]
    )
