"""The `chronosctl access audit` commands, which search, export and verify the audit log."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final

import msgspec
import typer

from app.cli.listing import Listing, list_command
from app.cli.output import Output, OutputOption, rows, show, write
from app.cli.session import connected, refuse
from app.cli.times import PAST_TIME, local_time
from app.client.api import ApiClient
from app.client.errors import ApiError
from app.features.audit.client import export_lines
from app.features.audit.erasure_cli import erase, redact
from engine.core.english import abridged_list, counted
from engine.core.files import open_atomically
from engine.proof.check import Checker, VerifiedPrefix, check
from engine.proof.record import count_records

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(help="Search, export and verify the audit log.", no_args_is_help=True)

COLUMNS: Final = (
    *("timestamp", "user_id", "action", "what", "namespace", "ip_address", "success", "times"),
    "changed",
)
SHOWN_MAX: Final = 4
User = Annotated[str, typer.Option("--user", help="Only records of actions by this user.")]
Action = Annotated[
    str, typer.Option("--action", help="Only records of this action, such as update_job.")
]
Resource = Annotated[
    str, typer.Option("--on", help="Only records about this job, run or resource.")
]
Namespace = Annotated[
    str, typer.Option("--namespace", "-n", help="Only records of actions in this namespace.")
]
Address = Annotated[
    str, typer.Option("--ip", help="Only records of requests from this IP address.")
]
Refused = Annotated[
    bool | None,
    typer.Option("--refused/--done", help="Only refused requests, or only successful ones."),
]
Since = Annotated[str, typer.Option("--since", help="Start of the period.", **PAST_TIME)]
Until = Annotated[str, typer.Option("--until", help="End of the period.", **PAST_TIME)]
Words = Annotated[str, typer.Option("-q", help="Only records that contain these words.")]


def _filters(
    user: str,
    action: str,
    resource: str,
    namespace: str,
    address: str,
    refused: bool | None,
    since: str,
    until: str,
    search: str,
) -> dict[str, Any]:
    filters = {
        "user_id": user,
        "action": action,
        "resource": resource,
        "namespace": namespace,
        "ip_address": address,
        "success": None if refused is None else not refused,
        "start_time": since,
        "end_time": until,
        "q": search,
    }
    return {name: value for name, value in filters.items() if value not in (None, "")}


@app.command("list")
@list_command(limit=50, name="id")
def list_records(
    listing: Listing,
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
    """List audit records of changes, refused requests and reads, newest first."""
    filters = _filters(user, action, resource, namespace, address, refused, since, until, words)
    pages = listing.client.audit.list(**filters, limit=listing.page_size)
    listing.show(pages, "records", _table, as_object=True)


def _table(records: list[Any]) -> list[str]:
    lines = [
        record
        | {
            "what": record["resource_name"] or record["resource"],
            "changed": _change_summary(record),
        }
        for record in records
    ]
    return rows(lines, COLUMNS, optional=("times", "ip_address", "namespace", "changed"))


def _change_summary(record: types.AuditRecord) -> str:
    """Summarize the changes in an audit record, or the reason why it was refused."""
    if record["error"]:
        return record["error"]
    changes = [
        f"{change['field']}: {change['before']} → {change['after']}"
        if change["before"]
        else change["field"]
        for change in record["changes"]
    ]
    return abridged_list(changes, SHOWN_MAX)


@app.command()
def export(
    context: typer.Context,
    form: Annotated[
        str,
        typer.Option(
            "--format",
            help=(
                "Export format: jsonl, csv, ocsf, or proof (the whole log, for offline "
                "verification)."
            ),
        ),
    ] = "jsonl",
    file: Annotated[
        Path | None,
        typer.Option("--file", "-f", help="File to write. Defaults to standard output."),
    ] = None,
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
    """Export audit records, oldest first."""
    filters = _filters(user, action, resource, namespace, address, refused, since, until, words)
    with connected(context) as client:
        lines = export_lines(client, form, **filters)
        if file is None:
            sys.stdout.buffer.writelines(lines)
            sys.stdout.buffer.flush()
            return
        partial = file.with_name(file.name + ".partial")
        with open_atomically(file, temporary=partial) as target:
            target.writelines(lines)


@app.command()
def verify(
    context: typer.Context,
    file: Annotated[
        Path | None,
        typer.Argument(
            help="A file exported with --format proof. By default, the log is read from the node."
        ),
    ] = None,
    remember: Annotated[
        Path | None,
        typer.Option(
            help=(
                "File that stores the verified state outside the cluster. The next check "
                "reads only new records, which must continue from that state."
            )
        ),
    ] = None,
    key: Annotated[
        list[str] | None,
        typer.Option(help="Fingerprint of a trusted signing key. By default, any key is accepted."),
    ] = None,
) -> None:
    """Verify the audit log, listing records that were changed, added or removed.

    Records that cannot be verified are listed too.
    """
    remembered = _load_remembered(remember)
    if file is not None:
        checker = Checker(None, key or (), earlier=remembered)
        with file.open("rb") as lines:
            _verify(lines, checker, str(file))
    else:
        checker = Checker(remembered, key or ())
        with connected(context, patience_s=600) as client:
            after = remembered.size if remembered else 0
            _verify(export_lines(client, "proof", after=after), checker, client.url)
            _add_cluster_status(client, checker)
    _report(checker)
    if remember is not None and checker.remembered is not None and not checker.errors:
        remember.write_bytes(msgspec.json.encode(checker.remembered))
    if checker.errors:
        raise typer.Exit(1)


def _add_cluster_status(client: ApiClient, checker: Checker) -> None:
    """Add the other nodes' audit results and any unresolved alarms to a verification."""
    try:
        # A thorough check makes the node raise its own alarm about the problems just found.
        status = client.audit.show_status(thorough=bool(checker.errors))
    except ApiError as error:
        checker.unverified.append(f"the other nodes were not checked: {error}")
        return
    if status["verified"] is False:
        checker.errors.append(status["reason"])
    elif status["verified"] is None:
        checker.unverified.append(status["reason"])


def _load_remembered(path: Path | None) -> VerifiedPrefix | None:
    if path is None or not path.exists():
        return None
    try:
        return msgspec.json.decode(path.read_bytes(), type=VerifiedPrefix)
    except msgspec.DecodeError as error:
        refuse(f"{path} is not a valid --remember file: {error}")


def _verify(lines: Iterable[bytes], checker: Checker, source: str) -> None:
    try:
        check(lines, checker)
    except (ValueError, msgspec.DecodeError) as error:
        refuse(f"{source} is not an audit export in proof format: {error}")


def _report(checker: Checker) -> None:
    for problem in checker.errors:
        write(f"WRONG  {problem}")
    for text in checker.unverified:
        write(f"UNVERIFIED  {text}")
    size = checker.frontier.size
    new = f", {size - checker.checkpoint.size:,} of them new" if checker.checkpoint else ""
    heads = counted(checker.heads, "head")
    write(f"{count_records(size)}{new}; {checker.signed:,} signed, by {heads}")
    if checker.erased:
        write(f"{checker.erased:,} had personal data that was erased since")
    for fingerprint in checker.keys.values():
        write(f"signed by the key {fingerprint}")
    if checker.errors:
        write("the audit log failed verification")
    elif not checker.signed:
        write("nothing is signed, so nothing could be verified")
    else:
        write("nothing was changed" + (" in what was verified" if checker.unverified else ""))


@app.command()
def resolve(
    context: typer.Context,
    reason: Annotated[
        str, typer.Option(help="What happened and what was done about it, for the audit log.")
    ],
    restart_signing: Annotated[
        bool,
        typer.Option(
            "--restart-signing",
            help="Discard the earlier signatures, if no node's log matches them.",
        ),
    ] = False,
    accept_old_erasures: Annotated[
        bool,
        typer.Option(
            "--accept-old-erasures",
            help=(
                "Trust the audit records from which an earlier release erased personal data, "
                "although they cannot be verified."
            ),
        ),
    ] = False,
) -> None:
    """Resolve the alarms about an altered audit log. This is itself recorded in the log."""
    with connected(context) as client:
        status = client.audit.resolve_alarm(
            {
                "reason": reason,
                "restart_signing": restart_signing,
                "accept_old_erasures": accept_old_erasures,
            }
        )
    write("resolved")
    write(status["reason"])


@app.command()
def head(context: typer.Context, output: OutputOption = Output.YAML) -> None:
    """Show the audit log's latest signed tree head. Save it elsewhere to compare later."""
    with connected(context) as client:
        state = client.audit.show_head()
    show(state, output, _lines(state))


def _lines(state: types.AuditState) -> Iterator[str]:
    signed = state["head"]
    yield count_records(state["size"])
    if signed:
        signed_at = local_time(signed["signed_at"])
        yield f"{signed['size']:,} signed at {signed_at} by {signed['fingerprint']}"


app.command()(erase)
app.command()(redact)
