"""`chronosctl watch` and `chronosctl exec`: jobs that run elsewhere, and report here."""

from __future__ import annotations

import os
import subprocess
import sys
import time
from contextlib import suppress
from threading import Thread
from typing import IO, Annotated, Final
from urllib.parse import urlencode, urljoin

import httpx
import typer

from app.cli.output import Form, Output, show
from app.cli.session import WRONG_USAGE, connected, refuse, say
from app.client.reaching import reaching

KEPT: Final = 10_000
"""So much of the output is reported, the end of it."""
PIPE_BYTES: Final = 65_536
TIMEOUT_S: Final = 10.0
TRIES: Final = 6
"""With a pause that doubles from a second: a change of the leader is over by then."""
NOT_FOUND: Final = 127


def watch(
    context: typer.Context,
    name: Annotated[str, typer.Argument(help="Of the job, or namespace/name.")],
    schedule: Annotated[str, typer.Option(help='When it runs there, such as "0 3 * * *".')],
    timezone: Annotated[str, typer.Option(help="Of the machine where it runs.")] = "UTC",
    grace: Annotated[str, typer.Option(help="How late its first report may come.")] = "5m",
    longest: Annotated[str, typer.Option(help="How long a run may take.")] = "1h",
    output: Form = Output.TABLE,
) -> None:
    """Expect reports of a job that runs elsewhere; who listens is told when none comes."""
    namespace, _, short = name.rpartition("/")
    options = {"grace": grace, "longest": longest}
    with connected(context) as client:
        job = client.create_job(
            {
                "name": short,
                "namespace": namespace or "default",
                "schedule": schedule,
                "timezone": timezone,
                "dispatch": {"type": "heartbeat", "heartbeat": options},
                "enabled": True,
            }
        )
        address = urljoin(client.url, job["ping"] or "")
    expected = f"{job['namespace']}/{job['name']} is expected from {job['next_run']} on."
    if not job["ping"]:
        show(job, output, (f"{expected} Its ping URL is shown to users who may run or edit it.",))
        return
    said = (
        f"{expected} Let it report:",
        f"  {schedule} COMMAND && curl -fsS -m 10 --retry 5 {address}",
        "or, with its duration, exit status and output:",
        f"  {schedule} chronosctl exec {address} -- COMMAND",
    )
    show(job, output, said)


def execute(
    context: typer.Context,
    address: Annotated[
        str, typer.Argument(help="The heartbeat job: its ping URL, UUID or namespace/name.")
    ],
    command: Annotated[list[str], typer.Argument(help="After --, the command and its arguments.")],
    tries: Annotated[int, typer.Option(min=1, max=12, help="Of reporting its end.")] = TRIES,
    create: Annotated[
        str,
        typer.Option(
            metavar="SCHEDULE", help="Create a missing namespace/name with this schedule."
        ),
    ] = "",
    timezone: Annotated[str, typer.Option(help="The time zone of the --create schedule.")] = "UTC",
) -> None:
    """Run a command and report its start, its end and the end of its output.

    It runs and exits as it would alone, also where nobody takes the reports.
    """
    url, api_key, _ = context.find_root().obj
    if "://" not in address and "/" in address.removeprefix("/ping/"):
        new = {"create": "true", "schedule": create, "timezone": timezone} if create else {}
        prefix = urljoin(
            url, f"/api/v1/heartbeats/{address}/ping?{urlencode(new | {'signal': ''})}"
        )
        headers = {"Authorization": f"Bearer {api_key}"} if api_key else {}
    elif create:
        refuse("--create needs the job as namespace/name", WRONG_USAGE)
    else:
        if "://" not in address:
            address = urljoin(url, f"/ping/{address.removeprefix('/ping/')}")
        prefix, headers = f"{address}/", {}
    _report(f"{prefix}start", headers, b"", 1)
    try:
        process = subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=subprocess.PIPE
        )  # what the user asks for
    except OSError as error:
        _report(f"{prefix}{NOT_FOUND}", headers, str(error).encode(), tries)
        refuse(str(error), NOT_FOUND)
    kept = bytearray()
    assert process.stdout is not None, "both are pipes"
    assert process.stderr is not None, "both are pipes"
    streams = ((process.stdout, sys.stdout), (process.stderr, sys.stderr))
    copies = [Thread(target=_copy, args=(one, to.buffer, kept)) for one, to in streams]
    with process:  # closes the pipes
        for copy in copies:
            copy.start()
        for copy in copies:
            copy.join()
    status = process.wait()
    status = status if status >= 0 else 128 - status  # ended by a signal, as shells say it
    _report(f"{prefix}{status}", headers, bytes(kept[-KEPT:]), tries)
    raise typer.Exit(status)


def _copy(source: IO[bytes], target: IO[bytes], kept: bytearray) -> None:
    """Pass on what a command says, and keep the end of it."""
    line = b""
    while part := os.read(source.fileno(), PIPE_BYTES):  # what there is, and not a full buffer
        # Whole lines: the other stream has its thread, too.
        lines, ends, line = (line + part).rpartition(b"\n")
        kept += lines + ends
        del kept[:-KEPT]
        line = line[-KEPT:]
        with suppress(OSError):  # nobody reads it any more
            target.write(part)
            target.flush()
    kept += line


def _report(address: str, headers: dict[str, str], text: bytes, tries: int) -> None:
    """Send a ping, again while it may help; what fails is said, and stops nothing."""
    problem = ""
    for number in range(tries):
        if number:
            time.sleep(2 ** (number - 1))
        try:
            options = reaching(address) if headers else {}  # send a key as other commands do
            answer = httpx.post(
                address, content=text, headers=headers, timeout=TIMEOUT_S, **options
            )
        except httpx.HTTPError as error:
            problem = str(error) or type(error).__name__
        except (httpx.InvalidURL, ValueError) as error:
            refuse(f"{address} is no address: {error}", WRONG_USAGE)
        else:
            if answer.is_success:
                return
            problem = f"HTTP {answer.status_code} {answer.text[:300]}"
            if answer.is_client_error:
                break
    say(f"not reported to {address}: {problem}")
