"""Commands that manage secrets, which jobs refer to as `${secret:NAME}`."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated, Any, Final

import typer

from app.cli.files import prompt_secret, read_text
from app.cli.listing import Listing, list_command
from app.cli.output import Output, OutputOption, rows, show, write
from app.cli.parameter_marks import names_job, names_resource
from app.cli.resources import delete_all
from app.cli.session import connected
from app.client.saving import set_resource

app = typer.Typer(
    help="Manage secrets: values that jobs can refer to and that are never displayed.",
    no_args_is_help=True,
)

COLUMNS: Final = (
    *("namespace", "name", "description", "hosts", "updated_at", "updated_by", "used_by"),
)
Ref = Annotated[
    str,
    typer.Argument(
        metavar="SECRET", help="The secret, by name or as namespace/name.", callback=names_resource
    ),
]


@app.command("list")
@list_command()
def list_secrets(
    listing: Listing,
    namespace: Annotated[
        str | None, typer.Option("--namespace", "-n", help="Only secrets in this namespace.")
    ] = None,
) -> None:
    """List secrets, and how many jobs use each one."""

    def table(secrets: list[Any]) -> list[str]:
        return rows([row | {"used_by": f"{len(row['used_by'])} jobs"} for row in secrets], COLUMNS)

    listing.show(listing.client.secrets.list(namespace=namespace), "secrets", table, as_object=True)


@app.command("set")
def set_secret(
    context: typer.Context,
    ref: Ref,
    file: Annotated[
        Path | None,
        typer.Option(
            "--file",
            "-f",
            help="File that contains the secret's value. Use - for standard input.",
        ),
    ] = None,
    description: Annotated[str, typer.Option(help="What the secret gives access to.")] = "",
    host: Annotated[
        list[str] | None,
        typer.Option(
            help=(
                "Host to which the secret may be sent, such as *.example.com. Can be repeated. "
                "Use '' to allow any host."
            )
        ),
    ] = None,
) -> None:
    """Create a secret or change its value. Without --file, you are prompted for the value.

    Settings that you omit stay unchanged.
    """
    value = prompt_secret("Value") if file is None else read_text(file).rstrip("\r\n")
    changes: dict[str, Any] = {"value": value}
    changes |= {"description": description} if description else {}
    changes |= {} if host is None else {"hosts": [*filter(None, host)]}
    with connected(context) as client:
        saved = set_resource(client, "secrets", ref, changes)
    name = saved["name"]
    write(f"{saved['namespace']}/{name} saved; refer to it in jobs as ${{secret:{name}}}")


@app.command()
def move(
    context: typer.Context,
    jobs: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="[JOB]...",
            help="The jobs whose secrets to move, by ID or as namespace/name. Defaults to all.",
            callback=names_job,
        ),
    ] = None,
    dry_run: Annotated[
        bool,
        typer.Option("--dry-run", help="Show what would be moved, without changing anything."),
    ] = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Move credentials embedded in jobs into separate secrets that the jobs refer to."""
    with connected(context) as client:
        data = client.secrets.move({"jobs": jobs or []}, dry_run=dry_run)
    lines = [*rows(data["moved"], ("job", "field", "secret"))]
    if passwords := data["in_commands"]:
        lines += ["", "These commands have a password, which is hidden. Move it by hand:"]
        lines += [f"  {each['job']}, {each['field']}: {each['hint']}" for each in passwords]
    show(data, output, lines)
    if data["more"]:
        write("there are more jobs: repeat the command")


@app.command()
def delete(
    context: typer.Context,
    names: Annotated[
        list[str],
        typer.Argument(
            metavar="SECRET...",
            help="The secrets, by name or as namespace/name.",
            callback=names_resource,
        ),
    ],
) -> None:
    """Delete secrets that no job uses."""
    delete_all(context, "secrets", names)


@app.command("rotate-key")
def rotate_key(
    context: typer.Context,
    yes: Annotated[bool, typer.Option("--yes", "-y", help="Do not ask for confirmation.")] = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Encrypt all secrets and passwords with a new key, and retire the old one."""
    if not yes:
        typer.confirm(
            "All login sessions, acknowledgement links and callback tokens of running attempts "
            "become invalid. Rotate the encryption key?",
            abort=True,
            err=True,
        )
    with connected(context) as client:
        result = client.secrets.rotate_encryption_key()
    lines = [
        f"key {result['key']} is active; values re-encrypted: {result['reencrypted']}",
        *(f"{label} cannot be decrypted: set it again" for label in result["unreadable"]),
    ]
    show(result, output, lines)
