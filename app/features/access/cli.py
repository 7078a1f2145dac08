"""The `chronosctl access` commands, which show identities and permissions."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

import typer

from app.cli.home import home_namespace
from app.cli.logins import save_session
from app.cli.output import Output, OutputOption, show, table_of, write
from app.cli.session import REFUSED, connected, refuse
from app.features.access.login_cli import read_password

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

app = typer.Typer(
    help="Manage permissions, API keys, quotas, policies and the audit log.", no_args_is_help=True
)

Permission = Annotated[
    str, typer.Argument(metavar="PERMISSION", help="The permission to check, such as job:delete.")
]
Namespace = Annotated[
    str,
    typer.Option("--namespace", "-n", help="Namespace to check. Defaults to the whole cluster."),
]


@app.command()
def whoami(context: typer.Context, output: OutputOption = Output.TABLE) -> None:
    """Show your identity and the namespaces in which you have each permission."""
    with connected(context) as client:
        identity = client.auth.whoami()
    rows = [
        [permission, _format_scope(scope)] for permission, scope in identity["permissions"].items()
    ]
    show(identity, output, [identity["name"], *table_of([["PERMISSION", "WHERE"], *rows])])


@app.command("can-i")
def can_i(context: typer.Context, permission: Permission, namespace: Namespace = "") -> None:
    """Check whether you have a permission. Exits with code 1 if you do not."""
    with connected(context) as client:
        decision = client.auth.can_i(permission=permission, namespace=namespace or None)
    if not decision["allowed"]:
        granters = ", ".join(decision["ask"]) or "a user with admin:users"
        write(f"no; {granters} can grant it")
        if not namespace and (home := home_namespace()):
            typer.echo(f"that is for the whole cluster; add -n {home} for your namespace", err=True)
        raise typer.Exit(REFUSED)
    write("yes")


@app.command("who-can")
def who_can(
    context: typer.Context,
    permission: Permission,
    namespace: Namespace = "",
    output: OutputOption = Output.TABLE,
) -> None:
    """List the users and API keys that have a permission."""
    with connected(context) as client:
        holders = client.auth.who_can(permission=permission, namespace=namespace or None)
    names = [*holders["users"], *(f"key:{name}" for name in holders["keys"])]
    show(holders, output, names or ["(none)"])


@app.command()
def password(
    context: typer.Context,
    user: Annotated[
        str | None, typer.Argument(help="The user whose password to set. Defaults to yourself.")
    ] = None,
) -> None:
    """Set a user's password. This ends all of the user's existing sessions."""
    with connected(context) as client:
        name = client.auth.whoami()["name"]
        is_own = user in (None, name)
        old = read_password("Old password") if is_own else ""
        new = read_password("New password", is_new=True)
        if not new:  # only from a pipe, because the prompt repeats until something is typed
            lines = "the old password on the first line and the new one on the second"
            refuse(f"no new password: standard input must contain {lines if is_own else 'it'}")
        session = client.users.set_password(user or name, {"password": new, "old_password": old})
        if session["token"]:
            save_session(",".join(client.nodes), session)
    write(f"password of {user or name} changed")


def _format_scope(scope: types.Where) -> str:
    if not scope.get("everywhere"):
        return ", ".join(scope["namespaces"] or [])
    but = ", ".join(scope.get("except") or [])
    return f"everywhere except {but}" if but else "everywhere"
