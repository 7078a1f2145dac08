"""The `chronosctl event studio` commands, for request bins and the webhooks that they capture."""

from __future__ import annotations

import json
import os
import sys
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Final, Literal, cast

import httpx
import typer

from app.cli.listing import Listing, list_command
from app.cli.options import JobArgument
from app.cli.output import Output, OutputOption, fields, rows, show, write
from app.cli.parameter_marks import names_resource
from app.cli.resources import commands_of
from app.cli.session import connected, print_notice
from app.cli.times import local_time
from app.client.api import ApiClient
from app.client.connection import connection_options
from app.config.environment import user_config_dir
from app.sdk.chronos_client.waiting import wait_until
from engine.core.files import write_atomically

if TYPE_CHECKING:
    from app.sdk.chronos_client import types
    from engine.model.events.hooks import SenderName


app = commands_of(
    "bin",
    "bins",
    ("capture_path", "webhook", "keep", "keep_for"),
    "Webhook studio: capture requests in request bins, then inspect, resend or convert them.",
)
COLUMNS: Final = ("at", "id", "method", "path", "size", "status", "signed", "client")
LATEST: Final = "latest"
CURSORS_FILE: Final = "listened.json"
WAIT: Final = "20s"
RETRY_DELAY_S: Final = 1.0
HOP_HEADERS: Final = frozenset({b"host", b"connection", b"content-length", b"transfer-encoding"})
Bin = Annotated[
    str,
    typer.Argument(help="The request bin, by name or as namespace/name.", callback=names_resource),
]
Capture = Annotated[str, typer.Argument(help="ID of the captured request. Defaults to the newest.")]
Header = Annotated[
    list[str] | None,
    typer.Option(
        "--header", "-H", help="Header to set, as 'Name: value'. Use 'Name:' to remove a header."
    ),
]
Secret = Annotated[
    str | None, typer.Option(help="Signing secret. Defaults to the request bin's secret.")
]


@app.command()
def new(
    context: typer.Context,
    name: Annotated[
        str,
        typer.Argument(
            help="Name of the new request bin, or namespace/name.", callback=names_resource
        ),
    ],
    status: Annotated[
        int,
        typer.Option(min=200, max=599, help="HTTP status with which the request bin responds."),
    ] = 200,
    body: Annotated[str, typer.Option(help="Body with which the request bin responds.")] = "",
) -> None:
    """Create a request bin and print its URL. For more complex responses, use `apply`."""
    namespace, _, bin_name = name.rpartition("/")
    responses: list[types.BinResponse] = (
        [{"status": status, "body": body}] if status != 200 or body else []
    )
    document: types.BinRequest = {
        "name": bin_name,
        "namespace": namespace or "default",
        "answers": responses,
    }
    with connected(context) as client:
        saved = client.bins.create(document)
        write(f"{client.url}{saved['capture_path']}")


@app.command()
@list_command(limit=20, name="id")
def captures(listing: Listing, name: Bin) -> None:
    """List the requests that a request bin captured, newest first."""
    page = listing.client.bins.list_captures(name, limit=listing.page_size)
    _warn(page["missing"])
    listing.show(
        page, "captures", lambda items: map(_printable, rows(items, COLUMNS)), as_object=True
    )


@app.command()
def capture(
    context: typer.Context,
    name: Bin,
    identity: Capture = LATEST,
    revealed: Annotated[
        bool, typer.Option("--reveal", help="Show credentials instead of redacting them.")
    ] = False,
    raw: Annotated[
        bool, typer.Option("--raw", help="Write the raw bytes exactly as they were received.")
    ] = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Show one captured request as it was received."""
    with connected(context) as client:
        if raw:
            sys.stdout.buffer.write(_raw_capture(client, name, identity))
            return
        captured = client.bins.read_capture(name, identity, revealed=revealed)
    lines = [
        f"{captured['method']} {captured['path'] or '/'} HTTP/{captured['http']}",
        *(f"{header}: {text}" for header, text in captured["headers"]),
        "",
        captured["body"]
        if captured["body"] is not None
        else f"({captured['size']:,} bytes of binary data)",
    ]
    show(captured, output, map(_printable, lines))


@app.command()
def compare(
    context: typer.Context,
    name: Bin,
    left: Annotated[str, typer.Argument(help="ID of the first captured request.")],
    right: Annotated[
        str, typer.Argument(help="ID of the second captured request. Defaults to the newest.")
    ] = LATEST,
    output: OutputOption = Output.TABLE,
) -> None:
    """Show the differences between two captured requests."""
    with connected(context) as client:
        result = client.bins.compare_captures(name, left, other=right)
    table = rows(result["differences"], ("field", "left", "right"))
    show(
        result,
        output,
        map(_printable, table) if result["differences"] else ["the requests are identical"],
    )


@app.command()
def diagnose(
    context: typer.Context,
    name: Bin,
    identity: Capture = LATEST,
    sender: Annotated[
        str | None,
        typer.Option(
            help=(
                "Signature scheme, such as github, stripe, slack or standard. By default, it is "
                "detected from the headers."
            )
        ),
    ] = None,
    secret: Secret = None,
    trigger: Annotated[
        str | None, typer.Option(help="Check the signature with the settings of this trigger.")
    ] = None,
    computed: Annotated[
        str | None,
        typer.Option(help="The signature that your own program computed, for comparison."),
    ] = None,
    output: OutputOption = Output.TABLE,
) -> None:
    """Check a captured request's webhook signature, and explain why it is invalid if it is."""
    options = {"sender": sender, "secret": secret, "trigger": trigger, "computed": computed}
    with connected(context) as client:
        diagnosis = client.bins.diagnose_capture(
            name, identity, cast("types.DiagnosisRequest", options)
        )
    verdict = "has a valid" if diagnosis["signed"] else "has no valid"
    lines = [f"the request {verdict} {diagnosis['title']} signature"]
    for reason in diagnosis["reasons"]:
        lines += [f"- {reason['what']}", f"  {reason['remedy']}"]
    show(diagnosis, output, lines)


@app.command()
def send(
    context: typer.Context,
    name: Bin,
    url: Annotated[
        str,
        typer.Argument(
            help=(
                "URL to send the request to. The node sends it in the same way as a job's request."
            )
        ),
    ],
    identity: Annotated[
        str, typer.Option("--capture", help="ID of the captured request. Defaults to the newest.")
    ] = LATEST,
    method: Annotated[
        str | None,
        typer.Option("--method", "-X", help="HTTP method to use instead of the captured one."),
    ] = None,
    header: Header = None,
    body: Annotated[
        str | None, typer.Option(help="Body to send instead of the captured one.")
    ] = None,
    sign: Annotated[
        str | None,
        typer.Option(help="Sign the request again with a scheme such as github or stripe."),
    ] = None,
    secret: Secret = None,
    output: OutputOption = Output.TABLE,
) -> None:
    """Resend a captured request, unchanged or with modifications."""
    request: types.SendRequest = {
        "url": url,
        "method": method,
        "headers": _headers(header),
        "body": body,
        "sign": cast("SenderName | None", sign),
        "secret": secret,
    }
    with connected(context, patience_s=30) as client:
        response = client.bins.send_capture(name, identity, request)
    show(response, output, _response_lines(response))


@app.command("try")
def try_request(
    context: typer.Context,
    url: Annotated[
        str,
        typer.Argument(
            help=(
                "URL to send the request to. The node sends it in the same way as a job's request."
            )
        ),
    ],
    method: Annotated[
        str, typer.Option("--method", "-X", help="HTTP method of the request.")
    ] = "GET",
    header: Header = None,
    body: Annotated[str, typer.Option(help="Body of the request.")] = "",
    namespace: Annotated[
        str,
        typer.Option(
            "--namespace",
            "-n",
            help="The request may only call URLs that jobs in this namespace may call.",
        ),
    ] = "default",
    output: OutputOption = Output.TABLE,
) -> None:
    """Send a test request from the node, and show the response."""
    headers = {name: text for name, text in _headers(header).items() if text is not None}
    with connected(context, patience_s=30) as client:
        response = client.send_test_request(
            {"url": url, "method": method, "headers": headers, "body": body, "namespace": namespace}
        )
    show(response, output, _response_lines(response))


def _raw_capture(client: ApiClient, name: str, identity: str) -> bytes:
    """Download a captured request exactly as it was received."""
    return client.send("GET", f"/api/v1/bins/{name}/-/captures/{identity}/raw").content


def _printable(text: str) -> str:
    r"""Replace control characters in untrusted text, so that it is safe to print.

    >>> _printable("a\x1b[2Jb\n") == "a\ufffd[2Jb\n"
    True
    """
    return "".join(char if char.isprintable() or char in "\n\t" else "\ufffd" for char in text)


def _headers(lines: list[str] | None) -> dict[str, str | None]:
    pairs = (line.partition(":") for line in lines or ())
    return {name.strip(): text.strip() or None for name, _, text in pairs}


def _response_lines(response: types.TestResponse) -> list[str]:
    """Format a target's response for display."""
    took = f"{response['duration'] / 1e6:,.0f} ms"
    line = (
        f"{response['status_code']} in {took}"
        if response["status_code"]
        else f"no response after {took}"
    )
    return [line, *map(_printable, filter(None, (response["error"], response["body"])))]


@app.command()
def convert(
    context: typer.Context,
    name: Bin,
    form: Annotated[
        str, typer.Argument(help="What to convert the request to: job, trigger, curl or pytest.")
    ],
    identity: Annotated[
        str, typer.Option("--capture", help="ID of the captured request. Defaults to the newest.")
    ] = LATEST,
    url: Annotated[
        str, typer.Option(help="URL that the result calls. Defaults to the request bin's URL.")
    ] = "",
    job: Annotated[str, typer.Option(help="The job that a generated trigger starts.")] = "",
    as_name: Annotated[
        str, typer.Option("--name", help="Name for the generated job, trigger or test.")
    ] = "",
) -> None:
    """Convert a captured request into a job, a trigger, a curl command or a pytest test."""
    with connected(context) as client:
        # The node validates the form.
        converted = client.bins.convert_capture(
            name,
            identity,
            cast(Literal["job", "trigger", "curl", "pytest"], form),
            url=url,
            job=job,
            name=as_name,
        )
    sys.stdout.write(converted["text"])
    if converted["left_out"]:
        print_notice(f"left out because they hold credentials: {', '.join(converted['left_out'])}")


@app.command("job")
def job_request(
    context: typer.Context,
    name: Bin,
    job: JobArgument,
    output: OutputOption = Output.TABLE,
) -> None:
    """Capture in a request bin the request that a job would send now."""
    with connected(context) as client:
        captured = client.bins.capture_job_request(name, {"job": job})
    show(
        captured,
        output,
        fields({key: captured.get(key) for key in ("id", "method", "path", "size")}),
    )


@app.command()
def clear(context: typer.Context, name: Bin) -> None:
    """Delete all requests that a request bin has captured."""
    with connected(context) as client:
        client.bins.clear(name)
    write(f"{name} is empty")


@app.command()
def renew(context: typer.Context, name: Bin) -> None:
    """Give a request bin a new URL. The old URL stops accepting requests."""
    with connected(context) as client:
        write(f"{client.url}{client.bins.renew_address(name)['capture_path']}")


@app.command()
def listen(
    context: typer.Context,
    name: Bin,
    forward: Annotated[
        str, typer.Option(help="Local URL to forward requests to, such as http://127.0.0.1:3000")
    ],
    everything: Annotated[
        bool, typer.Option("--all", help="Start with the oldest stored request.")
    ] = False,
) -> None:
    """Forward a request bin's requests to a program on this machine.

    Forwarding resumes where it last stopped, so requests that arrived in the meantime are included.
    The first time, it starts with new requests.
    """
    with connected(context, patience_s=30) as client, suppress(KeyboardInterrupt):
        cursor_key = f"{client.nodes[0]} {name}"
        cursor = _load_cursors().get(cursor_key)
        if everything or cursor is None:
            newest = [] if everything else client.bins.list_captures(name, limit=1_000)["captures"]
            cursor = {item["node_id"]: item["id"] for item in reversed(newest)}
            _save_cursor(cursor_key, cursor)
        print_notice(f"{client.url}{client.bins.read(name)['capture_path']} -> {forward}")
        with httpx.Client(timeout=60, **connection_options(forward)) as local:
            while True:
                after = [*cursor.values()] or [""]  # the empty ID starts at the oldest capture
                page = _retry(partial(client.bins.list_captures, name, after=after, wait=WAIT))
                for item in page["captures"]:
                    write(_forward_capture(client, local, name, item, forward))
                    sys.stdout.flush()
                    cursor[item["node_id"]] = item["id"]
                    _save_cursor(cursor_key, cursor)


def _retry[T](call: Callable[[], T]) -> T:
    """Repeat a call while the node is unavailable, for example because it restarts."""
    outages: list[Exception] = []

    def report(error: Exception) -> None:
        if not outages:
            print_notice(f"{error}; reconnecting")
            outages.append(error)

    result = wait_until(call, on_outage=report)
    if outages:
        print_notice("reconnected")
    return result


def _forward_capture(
    client: ApiClient, local: httpx.Client, name: str, item: types.CaptureSummary, forward: str
) -> str:
    """Forward one capture, waiting for the local program to be up, and return a log line."""
    head, _, body = _retry(partial(_raw_capture, client, name, item["id"])).partition(b"\r\n\r\n")
    line, *lines = head.split(b"\r\n")
    pairs = (raw.partition(b":") for raw in lines)
    headers = [(key, text.strip()) for key, _, text in pairs if key.lower() not in HOP_HEADERS]
    target = line.split(b" ")[1].decode("latin-1")
    url = forward.rstrip("/") + _path_suffix(target)
    request = f"{local_time(item['at'])}  {item['method']} {item['path']}"
    is_told = False
    while True:
        begun = time.monotonic()
        try:
            response = local.request(item["method"], url, headers=headers, content=body)
        except httpx.ConnectError:
            if not is_told:
                print_notice(f"cannot connect to {forward}; retrying until it is up")
                is_told = True
            time.sleep(RETRY_DELAY_S)
            continue
        except httpx.HTTPError as error:
            return f"{request}  {error or type(error).__name__}"
        took = (time.monotonic() - begun) * 1e3
        return f"{request}  {response.status_code}  {took:,.0f} ms"


def _path_suffix(target: str) -> str:
    """Return the part of a request target that follows the bin's four path segments.

    >>> _path_suffix("/in/default/hooks/KEY/a?b=1"), _path_suffix("/in/default/hooks/KEY?b=1")
    ('/a?b=1', '?b=1')
    """
    path, mark, query = target.partition("?")
    return "".join(f"/{part}" for part in path.split("/")[5:]) + mark + query


def _load_cursors() -> dict[str, dict[str, str]]:
    """Load the ID of the last forwarded capture, for each request bin and node."""
    try:
        cursors = json.loads((user_config_dir() / CURSORS_FILE).read_text(encoding="utf-8"))
    except OSError, ValueError:
        return {}
    return cursors if isinstance(cursors, dict) else {}


def _save_cursor(cursor_key: str, cursor: dict[str, str]) -> None:
    folder: Path = user_config_dir()
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    cursors = json.dumps(_load_cursors() | {cursor_key: cursor}, indent=1).encode()
    temporary = folder / f"{CURSORS_FILE}.{os.getpid()}"
    write_atomically(folder / CURSORS_FILE, cursors, temporary=temporary)


def _warn(missing: Iterable[str]) -> None:
    for node in missing:
        print_notice(f"{node} did not respond, and may hold more captured requests")
