"""The `chronosctl login` and `logout` commands."""

from __future__ import annotations

import sys
from typing import Annotated

import typer

from app.cli.logins import delete_session, save_default_url, save_session
from app.cli.output import write
from app.cli.session import connected, print_notice
from app.cli.sso import log_in
from app.cli.times import local_time
from app.client.errors import ApiError
from app.config.environment import has_browser


def login(
    context: typer.Context,
    url: Annotated[
        str | None,
        typer.Argument(
            metavar="[URL]", help="URL of a node. Defaults to the URL that other commands use."
        ),
    ] = None,
    user: Annotated[
        str | None,
        typer.Option("--user", "-u", help="User name. If omitted, you are prompted for it."),
    ] = None,
    by_provider: Annotated[
        bool, typer.Option("--sso", help="Log in through the identity provider, in a browser.")
    ] = False,
    browser: Annotated[
        bool | None,
        typer.Option(
            "--browser/--no-browser",
            help="With --sso, open a browser on this machine, or only print the login URL.",
        ),
    ] = None,
    as_default: Annotated[
        bool,
        typer.Option("--default", help="Use this URL from now on, in scripts as well."),
    ] = False,
) -> None:
    """Log in with a user name and password, or with single sign-on.

    Later commands run as that user until you log out.
    """
    root = context.find_root()
    usual, _, confirmed = root.obj
    root.obj = (url or usual, None, confirmed)
    name = "" if by_provider else user or typer.prompt("User", err=True)
    with connected(context) as client:
        by_browser = has_browser() if browser is None else browser
        session = (
            log_in(client, by_browser=by_browser)
            if by_provider
            else client.auth.log_in({"user": name, "password": read_password()})
        )
    urls = ",".join(client.nodes)
    save_session(urls, session)
    write(f"{session['user']} is logged in at {urls} until {local_time(session['expires_at'])}")
    if as_default:
        save_default_url(urls)
    elif url and urls != usual.rstrip("/"):
        write(f"to use this node in other commands, set CHRONOS_URL={urls}")
        print_notice("or log in with --default to use it for every command, including in scripts")


def logout(
    context: typer.Context,
    everywhere: Annotated[
        bool,
        typer.Option(
            "--everywhere", help="End all of your sessions, including those on other machines."
        ),
    ] = False,
) -> None:
    """Log out, ending your session on this machine."""
    with connected(context) as client:
        try:
            client.auth.log_out(everywhere=everywhere)
        except ApiError as error:
            if not error.is_of_stranger:  # the session has already ended
                raise
        delete_session(",".join(client.nodes))
    write("logged out")


def read_password(prompt: str = "Password", *, is_new: bool = False) -> str:
    """Prompt for a password, or read one line from standard input if it is not a terminal."""
    if sys.stdin.isatty():
        typed: str = typer.prompt(prompt, hide_input=True, confirmation_prompt=is_new, err=True)
        return typed
    return sys.stdin.readline().rstrip("\r\n")
