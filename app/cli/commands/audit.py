"""Who did what: search, export, and proof that nothing of it was changed."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Annotated, Any, Final

import msgspec
import typer

from app.cli.output import Form, Output, rows, show, write
from app.cli.session import connected, refuse
from app.client.errors import ApiError
from engine.proof.check import Checker, Remembered, check
from engine.proof.record import count_records

app = typer.Typer(help="The audit: who did what, and its proof.", no_args_is_help=True)

COLUMNS: Final = (
    *("timestamp", "user_id", "action", "what", "namespace", "ip_address", "success", "times"),
    "changed",
)
SHOWN_MAX: Final = 4
User = Annotated[str, typer.Option("--user", help="Who did it.")]
Action = Annotated[str, typer.Option("--action", help="Such as update_job.")]
Resource = Annotated[
    str, typer.Option("--on", help="What it was about: a job, an execution, a secret.")
]
Namespace = Annotated[str, typer.Option("--namespace", "-n")]
Address = Annotated[str, typer.Option("--ip", help="Where the call came from.")]
Refused = Annotated[
    bool | None, typer.Option("--refused/--done", help="Only what was refused, or was not.")
]
Since = Annotated[str, typer.Option("--since", help="RFC 3339.")]
Until = Annotated[str, typer.Option("--until", help="RFC 3339.")]
Words = Annotated[str, typer.Option("-q", help="Words that stand in it.")]


def _filters(
    user: str,
    action: str,
    resource: str,
    namespace: str,
    address: str,
    refused: bool | None,
    since: str,
    until: str,
    words: str,
) -> dict[str, Any]:
    given = {
        "user_id": user,
        "action": action,
        "resource": resource,
        "namespace": namespace,
        "ip_address": address,
        "success": None if refused is None else "false" if refused else "true",
        "start_time": since,
        "end_time": until,
        "q": words,
    }
    return {name: value for name, value in given.items() if value}


@app.command("list")
def list_records(
    context: typer.Context,
    user: User = "",
    action: Action = "",
    resource: Resource = "",
    namespace: Namespace = "",
    address: Address = "",
    refused: Refused = None,
    since: Since = "",
    until: Until = "",
    words: Words = "",
    limit: Annotated[int, typer.Option(min=1, max=1000)] = 50,
    output: Form = Output.TABLE,
) -> None:
    """List what was done, refused or read, the latest first."""
    given = _filters(user, action, resource, namespace, address, refused, since, until, words)
    with connected(context) as client:
        found = client.audit(**given, limit=limit)
    table = [
        one | {"what": one["resource_name"] or one["resource"], "changed": _changed(one)}
        for one in found["records"]
    ]
    show(found, output, rows(table, COLUMNS))


def _changed(record: dict[str, Any]) -> str:
    """What was changed, in a few words; or why it was not."""
    if record["error"]:
        return str(record["error"])
    found = [
        f"{one['field']}: {one['before']} → {one['after']}" if one["before"] else one["field"]
        for one in record["changes"]
    ]
    more = f" and {len(found) - SHOWN_MAX} more" if len(found) > SHOWN_MAX else ""
    return ", ".join(found[:SHOWN_MAX]) + more


@app.command()
def export(
    context: typer.Context,
    form: Annotated[
        str, typer.Option("--format", help="jsonl, csv, ocsf; proof: all, to verify elsewhere.")
    ] = "jsonl",
    file: Annotated[Path | None, typer.Option("--file", "-f", help="Else standard output.")] = None,
    user: User = "",
    action: Action = "",
    resource: Resource = "",
    namespace: Namespace = "",
    address: Address = "",
    refused: Refused = None,
    since: Since = "",
    until: Until = "",
    words: Words = "",
) -> None:
    """Export records, the oldest first."""
    given = _filters(user, action, resource, namespace, address, refused, since, until, words)
    with connected(context) as client:
        lines = client.audit_lines(form, **given)
        if file is None:
            _copy(lines, sys.stdout.buffer)
            return
        partial = file.with_name(file.name + ".partial")
        with partial.open("wb") as target:
            _copy(lines, target)
        partial.replace(file)


def _copy(lines: Iterable[bytes], target: Any) -> None:
    for line in lines:
        target.write(line)
    target.flush()


@app.command()
def verify(
    context: typer.Context,
    file: Annotated[
        Path | None, typer.Argument(help="An export with --format proof; else the node is asked.")
    ] = None,
    remember: Annotated[
        Path | None,
        typer.Option(
            help="Keeps what was verified, away from the cluster: the next time only what is new "
            "is read, and must go on from there."
        ),
    ] = None,
    key: Annotated[
        list[str] | None, typer.Option(help="Fingerprint of a key that may sign; any else.")
    ] = None,
) -> None:
    """Name the records that were changed, added or removed, and what cannot be verified."""
    known = _remembered(remember)
    if file is not None:
        checker = Checker(None, key or (), earlier=known)
        with file.open("rb") as lines:
            _verify(lines, checker, str(file))
    else:
        checker = Checker(known, key or ())
        with connected(context, patience_s=600) as client:
            after = known.size if known else 0
            _verify(client.audit_lines("proof", after=after), checker, client.url)
            _add_cluster_status(client, checker)
    _report(checker)
    if remember is not None and checker.remembered is not None and not checker.faults:
        remember.write_bytes(msgspec.json.encode(checker.remembered))
    if checker.faults:
        raise typer.Exit(1)


def _add_cluster_status(client: Any, checker: Checker) -> None:
    """Add what the other nodes found, and unresolved alarms."""
    try:
        # A thorough check makes the node raise its own alarm about what was just found.
        status = client.audit_status(thorough=bool(checker.faults))
    except ApiError as error:
        checker.unverified.append(f"the other nodes were not checked: {error}")
        return
    if status["verified"] is False:
        checker.faults.append(status["reason"])
    elif status["verified"] is None:
        checker.unverified.append(status["reason"])


def _remembered(path: Path | None) -> Remembered | None:
    if path is None or not path.exists():
        return None
    try:
        return msgspec.json.decode(path.read_bytes(), type=Remembered)
    except msgspec.DecodeError as error:
        refuse(f"{path} does not say what was verified: {error}")


def _verify(lines: Iterable[bytes], checker: Checker, source: str) -> None:
    try:
        check(lines, checker)
    except (ValueError, msgspec.DecodeError) as error:
        refuse(f"{source} is no export that can be verified: {error}")


def _report(checker: Checker) -> None:
    for fault in checker.faults:
        write(f"WRONG  {fault}")
    for text in checker.unverified:
        write(f"UNVERIFIED  {text}")
    size = checker.frontier.size
    new = f", {size - checker.known.size:,} of them new" if checker.known else ""
    heads = f"{checker.heads} head{'s' if checker.heads != 1 else ''}"
    write(f"{count_records(size)}{new}; {checker.signed:,} signed, by {heads}")
    if checker.erased:
        write(f"{checker.erased:,} had personal data that was erased since")
    for found in checker.keys.values():
        write(f"signed by the key {found}")
    if checker.faults:
        write("something is wrong")
    elif not checker.signed:
        write("nothing is signed, so nothing could be verified")
    else:
        write("nothing was changed" + (" in what was verified" if checker.unverified else ""))


@app.command()
def resolve(
    context: typer.Context,
    reason: Annotated[str, typer.Option(help="What happened and what was done about it.")],
    restart_signing: Annotated[
        bool,
        typer.Option(
            "--restart-signing", help="Give up the earlier signatures, if no node matches them."
        ),
    ] = False,
    accept_old_erasures: Annotated[
        bool,
        typer.Option(
            "--accept-old-erasures",
            help="Accept the records that erasures by an earlier release blanked as they are now.",
        ),
    ] = False,
) -> None:
    """Close the alarms about an altered audit log. This is recorded in the log."""
    with connected(context) as client:
        status = client.resolve_audit_alarm(
            reason, restart_signing=restart_signing, accept_old_erasures=accept_old_erasures
        )
    write("resolved")
    write(status["reason"])


@app.command()
def head(context: typer.Context, output: Form = Output.YAML) -> None:
    """Show what was signed last; keep it elsewhere to compare."""
    with connected(context) as client:
        found = client.audit_head()
    show(found, output, _lines(found))


def _lines(found: dict[str, Any]) -> Iterator[str]:
    signed = found["head"]
    yield count_records(found["size"])
    if signed:
        yield f"{signed['size']:,} signed at {signed['signed_at']} by {signed['fingerprint']}"


@app.command()
def erase(
    context: typer.Context,
    person: Annotated[str, typer.Argument(help="The name, as the audit shows it.")],
    yes: Annotated[bool, typer.Option("--yes", help="Do not ask.")] = False,
) -> None:
    """Replace a person's name with a pseudonym, and list where it may remain."""
    if not yes:
        typer.confirm(f"Nobody can tell afterwards what {person} did. Erase?", abort=True)
    with connected(context, patience_s=600) as client:
        done = client.erase_person(person)
    matched = done.get("matched_records")  # an earlier release does not report it
    if matched == 0:
        write(f"No audit record names {person}: check the spelling, or it was erased before.")
        write(f"Any mention elsewhere, such as in a comment, is now {done['person']}")
    else:
        where = f" in {count_records(matched)} of the audit log" if matched else ""
        write(f"{person} was replaced with {done['person']}{where}")
    if keys := done.get("matched_keys"):
        write(f"Also erased: {', '.join(keys)}")
    if remains := done.get("remains"):
        write("The name may remain in:")
        for place in remains:
            write(f"  - {place}")
