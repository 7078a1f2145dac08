"""Previews, starts and follows a repair, for the commands `repair` and `job run --date`."""

from __future__ import annotations

import math
import time
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

import typer

from app.cli.output import Output, rows, show
from app.cli.session import confirm, print_pending_warnings
from app.cli.times import local_time, with_local_times
from engine.core.english import abridged_list, counted

if TYPE_CHECKING:
    from app.client.api import ApiClient
    from app.sdk.chronos_client import types

POLL_S: Final = 0.5
SHOWN_MAX: Final = 200
_UNFINISHED: Final = ("waiting", "running")


def run_repair(
    client: ApiClient,
    request: types.RepairRequest,
    output: Output,
    *,
    asks: bool,
    wait_s: float,
    dry_run: bool = False,
) -> None:
    """Show a repair's plan and carry it out. Exit with 1 if some of the work remains undone.

    It follows the repair for `wait_s` seconds, which may be 0 or infinite.
    """
    data = client.repairs.start(request, dry_run=True)
    left_out = data["left_out"]
    if dry_run or not data["items"]:
        show(data, output, _plan_lines(data, request))
    else:
        typer.echo("\n".join(_plan_lines(data, request)), err=output is not Output.TABLE)
        print_pending_warnings()
        if asks:
            confirm(_question(request), yes=False)
            request["plan"] = data["plan"]
        data = client.repairs.start(request)
        command = f"chronosctl run repair get {data['id']} --follow"
        typer.echo(f"Started. To follow it: {command}", err=True)
        if wait_s and data["id"]:
            data = follow_repair(client, data["id"], output, wait_s)
        data["left_out"] = left_out
        show(data, output, [summary(data)])
    if not dry_run and _is_undone(data, request, has_waited=bool(wait_s)):
        raise typer.Exit(1)


def _is_undone(data: types.RepairDetail, request: types.RepairRequest, *, has_waited: bool) -> bool:
    """Return whether some of what a request asked for has not happened."""
    if data["state"] in ("failed", "cancelled") or (has_waited and data["state"] == "running"):
        return True
    if request.get("mark_wrong"):
        return bool(data["left_out"]) or not data["items"]
    # Another run is doing open work, but a caller who waits for one date needs its result.
    needs_result = has_waited and request.get("needs_work", False)
    return any(needs_result or work["code"] != "open" for work in data["left_out"])


def _question(request: types.RepairRequest) -> str:
    if request.get("mark_wrong"):
        return "Mark this work as wrong?"
    return "Mark this work as done?" if request.get("mark_done") else "Start this repair?"


def _plan_lines(plan: types.RepairDetail, request: types.RepairRequest) -> list[str]:
    items, left_out = plan["items"], plan["left_out"]
    nothing = (
        "No scheduled success is left to mark"
        if request.get("mark_wrong")
        else "Nothing is outstanding"
    )
    lines = ["Nothing can be started." if left_out else f"{nothing} in this period."]
    if items:
        jobs = counted(len(plan["jobs"]), "job")
        heading = f"{counted(len(items), 'piece')} of work in {jobs}"
        is_serial = request.get("parallel") == 1 or len(plan["jobs"]) == 1
        heading += ", in this order:" if is_serial else ":"
        lines = [
            heading,
            *work_table(items[:SHOWN_MAX], "action", "inputs", "reason"),
            *_omitted(items),
        ]
        if not is_serial and any(not item["action"].startswith("mark_") for item in items):
            if plan.get("takes_turns"):
                lines.append("A chain finishes one day before it starts the next.")
            lines.append(
                "Jobs run at the same time unless one depends on the other. If only their hours "
                "put them in order, add --parallel 1."
            )
        if any(item["action"] == "resume" for item in items):
            lines.append("To repeat a step that has succeeded, add --from STEP.")
        if undated := sorted({item["job"] for item in items if item.get("may_ignore_date")}):
            lines.append(
                "Warning: these jobs show no sign of using their date, so each run may process "
                f"today: {abridged_list(undated, 5)}. Use CHRONOS_DATE or run.date in them, or "
                "set latest_only."
            )
    if left_out:
        lines += ["", "Left out:", *work_table(left_out[:SHOWN_MAX], "reason"), *_omitted(left_out)]
    # The advice is about the first obstacle: work that needs --force also blocks its dependents.
    codes = {work["code"] for work in left_out}
    if "blocked" in codes and "needs_force" not in codes:
        lines.append(
            "Repair the upstream job with --downstream. If it was paused, disabled or did not "
            "exist yet, add --which incomplete, and give the first such day as --since. If it "
            "cannot run for that day, choose a later --since."
        )
    if "needs_force" in codes:
        lines.append("Check the target. Then repair with --force, or with --mark-done.")
    return lines


def _omitted(items: Sequence[object]) -> list[str]:
    return [f"... and {len(items) - SHOWN_MAX:,} more"] if len(items) > SHOWN_MAX else []


def work_table(works: Sequence[Mapping[str, Any]], *columns: str) -> list[str]:
    """Format work with its date and fire time, and those other columns that have any value."""
    used = [column for column in columns if any(work.get(column) for work in works)]
    lines = [
        {
            **work,
            "time": work["scheduled_time"],
            "inputs": work.get("inputs") or "",
        }
        for work in works
    ]
    return rows(
        lines,
        ["date", "time", "job", *used],
        whole=["reason"],
        optional=["fires", "inputs", "time", "execution_id"],
    )


def summary(data: types.RepairDetail) -> str:
    counts = ", ".join(f"{count:,} {state}" for state, count in data["counts"].items())
    return f"Repair {data['id']} ({data['state']}): {counts}"


def follow_repair(
    client: ApiClient, identity: str, output: Output, wait_s: float = math.inf
) -> types.RepairDetail:
    """Print each item when it ends or has a new reason to wait, and return the repair."""
    printed, deadline = set[str](), time.monotonic() + wait_s
    while True:
        data = client.repairs.read(identity)
        for item in data["items"] if output is Output.TABLE else ():
            details = "  ".join(
                filter(
                    None, (item["state"], item["execution_id"], with_local_times(item["reason"]))
                )
            )
            line = f"{item['date']}  {local_time(item['scheduled_time'])}  {item['job']}  {details}"
            # Waiting for another item that is running is ordinary, and is not printed.
            is_held = item["reason"] and (item["execution_id"] or "running" not in data["counts"])
            if line not in printed and (is_held or item["state"] not in _UNFINISHED):
                printed.add(line)
                typer.echo(line)
        if data["ended_at"] or time.monotonic() >= deadline:
            return data
        # A large repair's document is expensive, so it is requested less often.
        time.sleep(POLL_S * (1 + data["total"] / 1_000))
