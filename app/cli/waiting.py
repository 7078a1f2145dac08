"""The `--wait` option of the commands that start a run, and its exit codes."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import typer

from app.cli.session import TIMED_OUT, exit_code, print_notice, refuse
from app.sdk.chronos_client.errors import ApiError, WaitTimeout
from app.sdk.chronos_client.waiting import has_finished
from engine.core.durations import parse_duration
from engine.core.errors import InvalidDocument
from engine.core.failure_text import failure_text

if TYPE_CHECKING:
    from collections.abc import Mapping

    from app.client.api import ApiClient


def wait_seconds(wait: str | None) -> float | None:
    """Return the duration of a wait in seconds, or exit if it is invalid. Call this first."""
    try:
        return parse_duration(wait, "--wait") / 1e6 if wait else None
    except InvalidDocument as error:
        refuse(str(error.problems[0]))


def can_poll(client: ApiClient, job: str) -> bool:
    """Return whether the caller may read a job's runs. If not, only the node can wait for one."""
    try:
        client.jobs.list_executions(job, limit=1).first()
    except ApiError as error:
        return error.status not in (403, 404)
    return True


def latest_state(client: ApiClient, run: Mapping[str, Any], seconds: float | None) -> Any:
    """Wait for a run, and return it when it has finished or the time is up."""
    try:
        return client.wait_for_run(run["id"], seconds)
    except WaitTimeout as timeout:
        if timeout.__cause__:
            print_notice(f"the state of the run may be outdated: {timeout.__cause__}")
        return timeout.last or run


def exit_unless_successful(context: typer.Context, run: Mapping[str, Any]) -> None:
    """Exit with an error if the run that a command waited for has failed or is still open."""
    if not has_finished(run):
        refuse(
            f"timed out while the run is {run['status']}; it continues. "
            f"To keep waiting: chronosctl run wait {run['id']}",
            exit_code(context, TIMED_OUT),
        )
    if run["status"] != "success":
        refuse(f"the run is {run['status']}: {failure_text(run)}")
