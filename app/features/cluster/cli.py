"""The `chronosctl cluster` commands, which inspect nodes and manage leadership."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from app.cli.output import Output, OutputOption, fields, rows, show, write
from app.cli.safeguards import safeguard_lines
from app.cli.session import connected, manual_hint, refuse
from app.cli.times import local_time, with_local_times
from engine.core.alarms import AlarmCode

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(
    help="Manage the cluster's nodes, workers, backups and regions.", no_args_is_help=True
)

COLUMNS: Final = (
    *("node_id", "role", "connected", "address", "http_address"),
    *("lag", "clock", "version"),
)
_SHOWN: Final[tuple[str, ...]] = (
    *("cluster_id", "node_id", "leader", "term", "jobs_total", "running"),
    *("commit_index", "applied_index", "uptime_s", "version"),
)


@app.command()
def status(context: typer.Context, output: OutputOption = Output.TABLE) -> None:
    """Show the cluster's nodes, its leader and each node's replication lag."""
    with connected(context) as client:
        data = client.cluster.status()
        missing = safeguard_lines(client) if output is Output.TABLE else []
    plain = {key: data.get(key) for key in _SHOWN if key in data}
    if dispatch := data.get("dispatch"):
        plain["dispatch"] = _dispatch_summary(dispatch)
    plain["history"] = data["history"]["error"] or _history_summary(data["history"])
    nodes = [node | {"clock": _clock(node), "tasks": _tasks(node)} for node in data["nodes"]]
    table = rows(nodes, (*COLUMNS, "tasks"), whole=["tasks"])
    progress = [
        f"{node['node_id']} is {node['progress']}" for node in nodes if node.get("progress")
    ]
    problems = [*_alarm_lines(data), *missing]
    show(data, output, [*fields(plain), *problems, *progress, "", *table])


def _clock(node: dict[str, Any]) -> str:
    """Format the offset of a node's clock from the cluster's time."""
    offset_us = node.get("clock_offset_us")
    return "" if offset_us is None else f"{offset_us / 1e6:+z.3f} s"


def _tasks(node: dict[str, Any]) -> str:
    """Format a node's failing background tasks, or `-` if they are unknown."""
    tasks = node.get("failing_tasks")
    if tasks is None:
        return "-"
    return f"failing: {', '.join(task['name'] for task in tasks)}" if tasks else "ok"


def _history_summary(history: types.HistoryStatus) -> str:
    """Summarize the history's row count, oldest date and retention rules."""
    summary = f"{history['rows']} rows"
    if oldest := history.get("oldest"):
        summary += f" since {local_time(oldest)}"
    if history.get("retention"):
        summary += f"; kept: {', '.join(history['retention'])}"
    return summary


def _dispatch_summary(dispatch: types.DispatchStatus) -> str:
    """Summarize a node's in-flight and queued attempts in one line."""
    summary = f"{dispatch['in_flight']} of {dispatch['in_flight_max']} slots in use"
    if dispatch["queued"]:
        summary += f", {dispatch['queued']} queued, longest wait {dispatch['longest_wait_s']:g} s"
    return summary


def _alarm_lines(status: types.ClusterStatus) -> Iterator[str]:
    """Yield each alarm, followed by the command that shows the manual's section about it."""
    for message, topic in _alarms(status):
        yield with_local_times(message)
        yield f"  {manual_hint(topic)}"


def _alarms(status: types.ClusterStatus) -> Iterator[tuple[str, str]]:
    """Yield the message and the manual topic of each problem that needs attention."""
    for message in status.get("alarms", []):
        yield message, status.get("alarm_manual", {}).get(message, AlarmCode.OTHER.topic)
    for error in status.get("planning_faults", []):
        cause = f"{error['job_id']}: {error['error']}"
        yield (
            f"job cannot be scheduled (other jobs are unaffected): {cause}",
            AlarmCode.JOB_NOT_SCHEDULED.topic,
        )
    for step in status.get("clock_steps", []):
        jump = f"the clock jumped by {step['seconds']:+g} s"
        yield (
            f"{jump} while this node was leader, at {local_time(step['at'])}",
            AlarmCode.CLOCK_JUMPED.topic,
        )


@app.command()
def leave(
    context: typer.Context,
    node: Annotated[str, typer.Argument(help="ID or Raft address of the node to remove.")] = "",
) -> None:
    """Remove a running or dead node from the cluster, unless that would lose the quorum."""
    from app.features.cluster.client import drain_and_remove

    if not node:
        refuse("name the node to remove; see: chronosctl cluster status")
    with connected(context) as client:
        report = partial(typer.echo, err=True)
        remaining = drain_and_remove(client, node, report, report)["nodes"]
    write(f"{node} was removed, and can be stopped; the cluster now has {', '.join(remaining)}")


@app.command()
def transfer(
    context: typer.Context,
    to: Annotated[
        str | None,
        typer.Option("--to", help="ID of the new leader. Defaults to the most up-to-date node."),
    ] = None,
) -> None:
    """Transfer leadership of the cluster to another node."""
    with connected(context) as client:
        client.cluster.transfer_leadership({"to": to})
    write(f"handover{f' to {to}' if to else ''} requested; see: chronosctl cluster status")


@app.command()
def release(
    context: typer.Context,
    from_now: Annotated[
        bool,
        typer.Option(
            "--from-now",
            help="Skip fire times that came due during standby, and cancel unfinished runs.",
        ),
    ] = False,
) -> None:
    """Release a standby node (started with --standby) so that it runs jobs."""
    with connected(context) as client:
        done = client.cluster.release_node({"from_now": from_now})
    cancelled = f"; {done['cancelled']} open runs were cancelled" if done["cancelled"] else ""
    write(f"the node now runs jobs{cancelled}")


@app.command()
def set_time_back(context: typer.Context) -> None:
    """Reset the cluster's time now, after a wrong clock moved schedules into the future.

    The leader also does this automatically within a minute. See the alarms in chronosctl cluster
    status.
    """
    with connected(context) as client:
        seconds = client.cluster.set_time_back()["seconds"]
    write(f"schedules were {seconds:g} s ahead of the clocks, and now follow them again")
