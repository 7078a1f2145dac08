"""The `chronosctl access quota` and `config semaphore` commands, which limit and show usage."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Final

import typer

from app.cli.listing import Listing, list_command
from app.cli.output import rows, write
from app.cli.parameter_marks import names_resource
from app.cli.resources import commands_of
from app.cli.session import WRONG_USAGE, connected, refuse
from app.client.api import ApiClient
from app.client.errors import ApiError
from app.client.saving import create_or_replace
from engine.core.english import counted

quotas = typer.Typer(
    help="Manage quotas, which limit how much a namespace may use.", no_args_is_help=True
)
semaphores = commands_of(
    "semaphore",
    "semaphores",
    ("permits", "description", "updated_by"),
    "Manage semaphores, which limit how many runs use something at the same time.",
)
QUOTA_BY_COUNTER: Final = {
    "jobs": "max_jobs",
    "running": "max_concurrent_jobs",
    "begun_this_minute": "max_executions_per_minute",
    "history_bytes": "max_history_bytes",
}
"""The quota that limits each usage counter."""


def _quota_table(usage: list[Any]) -> list[str]:
    table = [
        entry | {name: _format_usage(entry, name) for name in QUOTA_BY_COUNTER} for entry in usage
    ]
    return rows(table, ("name", "owner", *QUOTA_BY_COUNTER, "waiting", "weight"))


@quotas.command("list")
@list_command(namespace_field="name")
def list_quotas(listing: Listing) -> None:
    """List namespaces with their usage of each quota."""
    listing.show(listing.client.namespaces.usage(), "namespaces", _quota_table)


def _format_usage(namespace: Mapping[str, Any], name: str) -> str:
    """Format a namespace's usage of one quota, such as "3 of 50"."""
    used, most = namespace[name], namespace["quotas"].get(QUOTA_BY_COUNTER[name])
    text = "-" if used is None else f"{used}"
    return text if most is None else f"{text} of {most}"


@quotas.command("set")
def set_quotas(
    context: typer.Context,
    namespace: Annotated[str, typer.Argument(help="The namespace whose quotas to change.")],
    given: Annotated[
        list[str],
        typer.Argument(
            metavar="QUOTA=NUMBER",
            help=(
                "Quota to set, such as max_jobs=50. An empty value, as in max_jobs=, removes the "
                "quota."
            ),
        ),
    ],
) -> None:
    """Set or remove quotas of a namespace, leaving its other quotas unchanged."""
    changes: dict[str, int | None] = {}
    for assignment in given:
        name, mark, number = assignment.partition("=")
        if (
            name not in QUOTA_BY_COUNTER.values()
            or not mark
            or not (number.isdecimal() or not number)
        ):
            refuse(
                f"{assignment} is not QUOTA=NUMBER; "
                f"quotas are {', '.join(QUOTA_BY_COUNTER.values())}",
                WRONG_USAGE,
            )
        changes[name] = int(number) if number else None
    with connected(context) as client:
        existing = _namespace_document(client, namespace)
        quotas = {**existing.get("quotas", {}), **changes}
        limits = {name: most for name, most in quotas.items() if most is not None}
        saved = create_or_replace(
            client, "namespaces", existing | {"name": namespace, "quotas": limits}
        )
    summary = ", ".join(f"{name} {most}" for name, most in saved["quotas"].items())
    write(f"{namespace}: {summary or 'no quotas'}")


def _namespace_document(client: ApiClient, namespace: str) -> dict[str, Any]:
    try:
        return dict(client.namespaces.read(namespace))
    except ApiError as error:
        if error.code != "NOT_FOUND":
            raise
        return {}


@semaphores.command("set")
def set_semaphore(
    context: typer.Context,
    ref: Annotated[
        str,
        typer.Argument(
            metavar="SEMAPHORE",
            help="The semaphore, by name or as namespace/name.",
            callback=names_resource,
        ),
    ],
    permits: Annotated[
        int, typer.Option(help="Number of runs that may hold the semaphore at the same time.")
    ] = 1,
    description: Annotated[
        str, typer.Option(help="What the semaphore protects from overload.")
    ] = "",
) -> None:
    """Create a semaphore, or change its number of permits."""
    namespace, _, name = ref.rpartition("/")
    document = {"name": name, "namespace": namespace or "default", "permits": permits}
    with connected(context) as client:
        saved = create_or_replace(client, "semaphores", document | {"description": description})
    many = counted(saved["permits"], "permit")
    write(f"{saved['namespace']}/{saved['name']} has {many}")


def _permit_table(usage: list[Any]) -> list[str]:
    table = [
        {"semaphore": f"{semaphore['namespace']}/{semaphore['name']}", "state": state, **run}
        for semaphore in usage
        for state, runs in (("has it", semaphore["holders"]), ("waits", semaphore["line"]))
        for run in runs
    ]
    return rows(
        table, ("semaphore", "state", "job", "execution_id", "scheduled_time", "started_at")
    )


@semaphores.command("who")
@list_command(namespace_field="namespace")
def who(listing: Listing) -> None:
    """List the runs that hold a semaphore permit, and those that are waiting for one."""
    listing.show(listing.client.semaphores.usage(), "semaphores", _permit_table)
