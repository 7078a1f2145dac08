"""`chronosctl studio`: bins for webhooks, and what came to them."""

from __future__ import annotations

import json
import os
import sys
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Annotated, Any, Final, TypeVar

import httpx
import typer

from app.cli.commands.resources import commands_of
from app.cli.output import Form, Output, fields, rows, show, write
from app.cli.session import connected, say
from app.client.client import Client
from app.client.errors import ApiError, Unreachable
from app.client.reaching import reaching
from app.client.studio import LATEST
from app.client.transport import Json
from app.environment import own_folder

app = commands_of(
    "bin",
    "bins",
    ("capture_path", "webhook", "keep", "keep_for"),
    "Webhook studio: bins that keep what is sent to them, and what one does with it.",
)
COLUMNS: Final = ("at", "id", "method", "path", "size", "status", "signed", "client")
PLACES: Final = "listened.json"
WAIT: Final = "20s"
AGAIN_S: Final = 1.0
TEMPORARY_STATUSES: Final = (429, 502, 503, 504)
T = TypeVar("T")
OWN: Final = frozenset({b"host", b"connection", b"content-length", b"transfer-encoding"})
Bin = Annotated[str, typer.Argument(help="The bin: its name, or namespace/name.")]
Capture = Annotated[str, typer.Argument(help="The id of a capture; else the newest.")]
Header = Annotated[
    list[str] | None, typer.Option("--header", "-H", help="'Name: value'; 'Name:' leaves it out.")
]
Secret = Annotated[str | None, typer.Option(help="By which it is signed; else that of the bin.")]


@app.command()
def new(
    context: typer.Context,
    name: Annotated[str, typer.Argument(help="Of the bin, or namespace/name.")],
    status: Annotated[int, typer.Option(min=200, max=599, help="What it answers.")] = 200,
    body: Annotated[str, typer.Option(help="Of that answer.")] = "",
) -> None:
    """Make a bin, and say its address; `apply` makes one that answers otherwise."""
    namespace, _, own = name.rpartition("/")
    answers = [{"status": status, "body": body}] if status != 200 or body else []
    document = {"name": own, "namespace": namespace or "default", "answers": answers}
    with connected(context) as client:
        saved = client.create_resource("bins", document)
        write(f"{client.url}{saved['capture_path']}")


@app.command()
def captures(
    context: typer.Context,
    name: Bin,
    limit: Annotated[int, typer.Option(min=1, max=1000)] = 20,
    output: Form = Output.TABLE,
) -> None:
    """List what came to a bin, the newest first."""
    with connected(context) as client:
        found = client.captures(name, limit)
    _warn(found["missing"])
    show(found, output, map(_shown, rows(found["captures"], COLUMNS)))


@app.command()
def capture(
    context: typer.Context,
    name: Bin,
    identity: Capture = LATEST,
    revealed: Annotated[bool, typer.Option("--reveal", help="Show credentials.")] = False,
    raw: Annotated[bool, typer.Option("--raw", help="Write the bytes as they came.")] = False,
    output: Form = Output.TABLE,
) -> None:
    """Show one request as it came."""
    with connected(context) as client:
        if raw:
            sys.stdout.buffer.write(client.capture_bytes(name, identity))
            return
        found = client.capture(name, identity, revealed=revealed)
    lines = [
        f"{found['method']} {found['path'] or '/'} HTTP/{found['http']}",
        *(f"{header}: {text}" for header, text in found["headers"]),
        "",
        found["body"] if found["body"] is not None else f"({found['size']:,} bytes, no text)",
    ]
    show(found, output, map(_shown, lines))


@app.command()
def compare(
    context: typer.Context,
    name: Bin,
    left: Annotated[str, typer.Argument(help="The id of a capture.")],
    right: Annotated[str, typer.Argument(help="That of another; else the newest.")] = LATEST,
    output: Form = Output.TABLE,
) -> None:
    """Say where two requests differ."""
    with connected(context) as client:
        found = client.compare_captures(name, left, right)
    table = rows(found["differences"], ("field", "left", "right"))
    show(found, output, map(_shown, table) if found["differences"] else ["they are equal"])


@app.command()
def diagnose(
    context: typer.Context,
    name: Bin,
    identity: Capture = LATEST,
    sender: Annotated[
        str | None, typer.Option(help="github, stripe, slack, standard, ...; else by its headers.")
    ] = None,
    secret: Secret = None,
    trigger: Annotated[str | None, typer.Option(help="Check it as this trigger does.")] = None,
    computed: Annotated[
        str | None, typer.Option(help="The signature that your own program made of it.")
    ] = None,
    output: Form = Output.TABLE,
) -> None:
    """Say whether a request is signed as its sender does it, and else why not."""
    said = {"sender": sender, "secret": secret, "trigger": trigger, "computed": computed}
    with connected(context) as client:
        found = client.diagnose_capture(name, identity, **_said(said))
    verdict = "is signed" if found["signed"] else "is not signed"
    lines = [f"it {verdict} as {found['title']} does it"]
    for reason in found["reasons"]:
        lines += [f"- {reason['what']}", f"  {reason['remedy']}"]
    show(found, output, lines)


@app.command()
def send(
    context: typer.Context,
    name: Bin,
    url: Annotated[str, typer.Argument(help="Where to; the node sends it, as it sends jobs.")],
    identity: Annotated[str, typer.Option("--capture", help="Its id; else the newest.")] = LATEST,
    method: Annotated[str | None, typer.Option("--method", "-X")] = None,
    header: Header = None,
    body: Annotated[str | None, typer.Option(help="Another body.")] = None,
    sign: Annotated[str | None, typer.Option(help="Sign it anew, as github, stripe, ...")] = None,
    secret: Secret = None,
    output: Form = Output.TABLE,
) -> None:
    """Send a request again, as it came or changed."""
    wanted = {"method": method, "body": body, "sign": sign, "secret": secret}
    with connected(context, patience_s=30) as client:
        came = client.send_capture(
            name, identity, url=url, headers=_headers(header), **_said(wanted)
        )
    show(came, output, _came(came))


@app.command("try")
def try_request(
    context: typer.Context,
    url: Annotated[str, typer.Argument(help="Where to; the node sends it, as it sends jobs.")],
    method: Annotated[str, typer.Option("--method", "-X")] = "GET",
    header: Header = None,
    body: Annotated[str, typer.Option(help="Of the request.")] = "",
    namespace: Annotated[
        str, typer.Option("--namespace", "-n", help="What its jobs may call, may be called.")
    ] = "default",
    output: Form = Output.TABLE,
) -> None:
    """Send a request from the node, and show what comes back."""
    wanted = {"method": method, "body": body, "namespace": namespace}
    with connected(context, patience_s=30) as client:
        came = client.try_request(url=url, headers=_headers(header), **wanted)
    show(came, output, _came(came))


def _shown(text: str) -> str:
    r"""What strangers wrote, without what a terminal would obey.

    >>> _shown("a\x1b[2Jb\n") == "a\ufffd[2Jb\n"
    True
    """
    return "".join(one if one.isprintable() or one in "\n\t" else "\ufffd" for one in text)


def _headers(given: list[str] | None) -> dict[str, str | None]:
    pairs = (one.partition(":") for one in given or ())
    return {name.strip(): text.strip() or None for name, _, text in pairs}


def _came(came: Json) -> list[str]:
    """What a target answered, for people."""
    took = f"{came['duration'] / 1e6:,.0f} ms"
    line = f"{came['status_code']} in {took}" if came["status_code"] else f"no answer in {took}"
    return [line, *map(_shown, filter(None, (came["error"], came["body"])))]


@app.command()
def turn(
    context: typer.Context,
    name: Bin,
    form: Annotated[str, typer.Argument(help="job, trigger, curl or pytest.")],
    identity: Annotated[str, typer.Option("--capture", help="Its id; else the newest.")] = LATEST,
    url: Annotated[str, typer.Option(help="What it calls; else the bin.")] = "",
    job: Annotated[str, typer.Option(help="What a trigger starts.")] = "",
    as_name: Annotated[str, typer.Option("--name", help="Of what is made.")] = "",
) -> None:
    """Print a request as a job, a trigger, a command or a test."""
    with connected(context) as client:
        found = client.turn_capture(name, identity, form, url=url, job=job, name=as_name)
    sys.stdout.write(found["text"])
    if found["left_out"]:
        say(f"left out, as they hold credentials: {', '.join(found['left_out'])}")


@app.command("job")
def job_request(context: typer.Context, name: Bin, job: str, output: Form = Output.TABLE) -> None:
    """Put into a bin what a job would send now."""
    with connected(context) as client:
        found = client.capture_job(name, job)
    show(found, output, fields({key: found[key] for key in ("id", "method", "path", "size")}))


@app.command()
def clear(context: typer.Context, name: Bin) -> None:
    """Throw away what came to a bin so far."""
    with connected(context) as client:
        client.clear_bin(name)
    write(f"{name} is empty")


@app.command()
def renew(context: typer.Context, name: Bin) -> None:
    """Give a bin another address; the old one takes nothing any more."""
    with connected(context) as client:
        write(f"{client.url}{client.renew_bin(name)['capture_path']}")


@app.command()
def listen(
    context: typer.Context,
    name: Bin,
    forward: Annotated[str, typer.Option(help="Such as http://127.0.0.1:3000")],
    everything: Annotated[
        bool, typer.Option("--all", help="Begin with the oldest that is kept.")
    ] = False,
) -> None:
    """Bring each request to a program on this machine, also what came while nobody listened.

    It goes on where it stopped the last time; the first time, with what comes from now on.
    """
    with connected(context, patience_s=30) as client, suppress(KeyboardInterrupt):
        place = f"{client.url} {name}"
        known = _places().get(place)
        if everything or known is None:
            newest = [] if everything else client.captures(name, 1_000)["captures"]
            known = {one["node_id"]: one["id"] for one in reversed(newest)}
            _keep(place, known)
        say(f"{client.url}{client.resource('bins', name)['capture_path']} -> {forward}")
        with httpx.Client(timeout=60, **reaching(forward)) as local:
            while True:
                found = _retry(partial(client.later_captures, name, [*known.values()], wait=WAIT))
                for one in found["captures"]:
                    write(_bring(client, local, name, one, forward))
                    sys.stdout.flush()
                    known[one["node_id"]] = one["id"]
                    _keep(place, known)


def _retry(call: Callable[[], T]) -> T:
    """Repeat a call while the node is unavailable, for example because it restarts."""
    is_disconnected = False
    while True:
        try:
            result = call()
        except (Unreachable, ApiError) as error:
            if isinstance(error, ApiError) and error.status not in TEMPORARY_STATUSES:
                raise
            if not is_disconnected:
                say(f"{error}; reconnecting")
            is_disconnected = True
            time.sleep(AGAIN_S)
        else:
            if is_disconnected:
                say("reconnected")
            return result


def _bring(client: Client, local: httpx.Client, name: str, one: Json, forward: str) -> str:
    """Hand a capture to the program here, once it is there; a line about it."""
    head, _, body = _retry(partial(client.capture_bytes, name, one["id"])).partition(b"\r\n\r\n")
    line, *lines = head.split(b"\r\n")
    pairs = (one.partition(b":") for one in lines)
    headers = [(key, text.strip()) for key, _, text in pairs if key.lower() not in OWN]
    target = line.split(b" ")[1].decode("latin-1")
    url = forward.rstrip("/") + _rest(target)
    is_told = False
    while True:
        begun = time.monotonic()
        try:
            answer = local.request(one["method"], url, headers=headers, content=body)
        except httpx.ConnectError:
            if not is_told:
                say(f"nothing answers at {forward}; it is tried until something does")
                is_told = True
            time.sleep(AGAIN_S)
            continue
        except httpx.HTTPError as error:
            return f"{one['at']}  {one['method']} {one['path']}  {error or type(error).__name__}"
        took = (time.monotonic() - begun) * 1e3
        return f"{one['at']}  {one['method']} {one['path']}  {answer.status_code}  {took:,.0f} ms"


def _rest(target: str) -> str:
    """What follows a bin's address, which has four parts.

    >>> _rest("/in/default/hooks/KEY/a?b=1"), _rest("/in/default/hooks/KEY?b=1")
    ('/a?b=1', '?b=1')
    """
    path, mark, query = target.partition("?")
    return "".join(f"/{part}" for part in path.split("/")[5:]) + mark + query


def _places() -> dict[str, dict[str, str]]:
    """By node and bin, the latest captures that were brought here."""
    try:
        found = json.loads((own_folder() / PLACES).read_text(encoding="utf-8"))
    except (OSError, ValueError):
        return {}
    return found if isinstance(found, dict) else {}


def _keep(place: str, known: dict[str, str]) -> None:
    folder: Path = own_folder()
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    partial = folder / f"{PLACES}.{os.getpid()}"
    partial.write_text(json.dumps(_places() | {place: known}, indent=1), encoding="utf-8")
    partial.replace(folder / PLACES)


def _said(given: dict[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in given.items() if value is not None}


def _warn(missing: Iterable[str]) -> None:
    for node in missing:
        say(f"{node} did not answer, and may have more")
