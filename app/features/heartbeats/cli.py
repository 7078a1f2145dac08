"""The `chronosctl job heartbeat` and `chronosctl job exec` commands, for heartbeat monitoring.

Heartbeats monitor jobs that run outside Chronos and report to it with pings.
"""

from __future__ import annotations

import os
import subprocess
import sys
import time
from contextlib import suppress
from threading import Thread
from typing import IO, Annotated, Any, Final
from urllib.parse import urlencode, urljoin

import httpx
import typer

from app.cli.output import Output, OutputOption, show
from app.cli.parameter_marks import names_resource
from app.cli.schedules import SCHEDULE, schedule_fields
from app.cli.session import WRONG_USAGE, connected, print_notice, refuse
from app.cli.times import local_time
from app.client.connection import connection_options
from app.client.errors import Unreachable
from app.features.heartbeats.ping_command import curl_command
from app.sdk.chronos_client.course import Nodes
from app.sdk.chronos_client.sending import send
from app.sdk.chronos_client.urls import split_urls

OUTPUT_BYTES_MAX: Final = 10_000
"""Number of bytes from the end of a command's output that are reported."""
PIPE_BYTES: Final = 65_536
TIMEOUT_S: Final = 10.0
TRIES: Final = 6
"""Default number of tries for sending a ping.

The delay doubles from one second, which is long enough to outlast a leader change.
"""
NOT_FOUND: Final = 127


def watch(
    context: typer.Context,
    name: Annotated[
        str,
        typer.Argument(
            help="Name of the heartbeat job, or namespace/name.", callback=names_resource
        ),
    ],
    schedule: Annotated[
        str,
        typer.Option(
            help="When the external job runs, as a cron expression or in words.", **SCHEDULE
        ),
    ],
    timezone: Annotated[
        str, typer.Option(help="Time zone of the external job. Defaults to the cluster's.")
    ] = "",
    grace: Annotated[str, typer.Option(help="How late a run's first ping may arrive.")] = "5m",
    longest: Annotated[str, typer.Option(help="Maximum duration of a run.")] = "1h",
    output: OutputOption = Output.TABLE,
) -> None:
    """Create a heartbeat monitor that alerts when an external job stops pinging."""
    namespace, _, short = name.rpartition("/")
    with connected(context) as client:
        document: Any = {
            "name": short,
            "namespace": namespace or "default",
            **({"timezone": timezone} if timezone else {}),
            **schedule_fields(schedule, timezone, is_zone_given=bool(timezone)),
            "dispatch": {
                "type": "heartbeat",
                "heartbeat": {"grace": grace, "longest": longest},
            },
            "enabled": True,
        }
        job = client.jobs.create(document)
        address = urljoin(client.url, job["ping"] or "")
    first = local_time(job["next_run"])
    expected = f"{job['namespace']}/{job['name']} expects its first ping at {first}."
    if not job["ping"]:
        show(job, output, (f"{expected} Its ping URL is shown to users who may run or edit it.",))
        return
    lines = (
        f"{expected} To send pings, use this crontab line:",
        f"  {job['schedule']} COMMAND && {curl_command(address)}",
        "or, with its duration, exit status and output:",
        f"  {job['schedule']} chronosctl job exec {address} -- COMMAND",
    )
    show(job, output, lines)


def execute(
    context: typer.Context,
    address: Annotated[
        str,
        typer.Argument(
            help="The heartbeat job: its ping URL, UUID or namespace/name.", callback=names_resource
        ),
    ],
    command: Annotated[
        list[str], typer.Argument(help="The command to run and its arguments, after --.")
    ],
    tries: Annotated[
        int,
        typer.Option(min=1, max=12, help="Number of tries for reporting the command's result."),
    ] = TRIES,
    create: Annotated[
        str,
        typer.Option(
            help="Create the heartbeat job namespace/name with this schedule, unless it exists.",
            **SCHEDULE,
        ),
    ] = "",
    timezone: Annotated[
        str, typer.Option(help="The time zone of --create. Defaults to the cluster's.")
    ] = "",
) -> None:
    """Run a command, and report its start, exit status and last output to a heartbeat job.

    The command runs and exits as it would on its own, even if the reports cannot be delivered.
    """
    url, api_key, _ = context.find_root().obj
    if "://" not in address and "/" in address.removeprefix("/ping/"):
        new = {"create": "true", "schedule": create, "timezone": timezone} if create else {}
        prefix = f"/api/v1/heartbeats/{address}/ping?{urlencode(new | {'signal': ''})}"
        headers = {"Authorization": f"Bearer {api_key}"} if api_key else {}
    elif create:
        refuse("--create needs the job as namespace/name", WRONG_USAGE)
    else:
        if "://" not in address:
            address = f"/ping/{address.removeprefix('/ping/')}"
        prefix, headers = f"{address}/", {}
    _send_ping(url, f"{prefix}start", headers, b"", 1)
    try:
        process = subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=subprocess.PIPE
        )  # runs the command that the user gave
    except OSError as error:
        _send_ping(url, f"{prefix}{NOT_FOUND}", headers, str(error).encode(), tries)
        refuse(str(error), NOT_FOUND)
    tail = bytearray()
    assert process.stdout is not None, "stdout and stderr were opened as pipes"
    assert process.stderr is not None, "stdout and stderr were opened as pipes"
    streams = ((process.stdout, sys.stdout), (process.stderr, sys.stderr))
    copies = [Thread(target=_copy, args=(pipe, to.buffer, tail)) for pipe, to in streams]
    with process:  # closes the pipes
        for copy in copies:
            copy.start()
        for copy in copies:
            copy.join()
    status = process.wait()
    # shells report death by a signal as 128 + the signal number
    status = status if status >= 0 else 128 - status
    _send_ping(url, f"{prefix}{status}", headers, bytes(tail[-OUTPUT_BYTES_MAX:]), tries)
    raise typer.Exit(status)


def _copy(source: IO[bytes], target: IO[bytes], tail: bytearray) -> None:
    """Forward a command's output stream, and keep the end of it in a shared buffer."""
    line = b""
    # returns what is available, without waiting for a full buffer
    while part := os.read(source.fileno(), PIPE_BYTES):
        # Append whole lines only, because another thread appends the other stream to the same
        # buffer.
        lines, ends, line = (line + part).rpartition(b"\n")
        tail += lines + ends
        del tail[:-OUTPUT_BYTES_MAX]
        line = line[-OUTPUT_BYTES_MAX:]
        with suppress(OSError):  # the reader has closed the pipe
            target.write(part)
            target.flush()
    tail += line


def _send_ping(urls: str, address: str, headers: dict[str, str], text: bytes, tries: int) -> None:
    """Send a ping, retrying temporary errors. A failure is printed but is not fatal."""
    nodes = Nodes([urljoin(url, address).replace(",", "%2C") for url in split_urls(urls)])
    request = {"content": text, "headers": headers, "timeout": nodes.timeout(TIMEOUT_S)}
    problem = ""
    try:
        options = connection_options(*nodes.urls)
    except ValueError as error:  # an unusable certificate file must not stop the command
        print_notice(str(error))
        options = {}
    for number in range(tries):
        if number:
            time.sleep(2 ** (number - 1))
        try:
            with httpx.Client(**options) as http:
                response = send(
                    http, nodes, nodes.each_once(), "POST", "", request, is_repeatable=False
                )
        except Unreachable as error:
            problem = error.reason
        except (httpx.InvalidURL, ValueError) as error:
            refuse(f"{nodes.current} is not a valid URL: {error}", WRONG_USAGE)
        else:
            if response.is_success:
                return
            problem = f"HTTP {response.status_code} {response.text[:300]}"
            if response.is_client_error:
                break
    print_notice(f"not reported to {nodes.current}: {problem}")
