"""The client of one call of `chronosctl`, and how its troubles become exit codes."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Annotated, Final, NoReturn

import typer

from app.cli.logins import token_of
from app.client.client import Client
from app.client.errors import ApiError, Unreachable
from app.client.hearing import hearing, warning_words
from app.client.transport import TIMEOUT_S
from app.environment import client_environment
from app.files.text import NotUnicode
from engine.core.errors import InvalidDocument

DONE: Final = 0
REFUSED: Final = 1
WRONG_USAGE: Final = 2
NOT_REACHABLE: Final = 3

Url = Annotated[
    str | None,
    typer.Option("--url", help="A node's URL; else CHRONOS_URL, else http://127.0.0.1:8080."),
]
ApiKey = Annotated[
    str | None, typer.Option("--api-key", help="Else CHRONOS_API_KEY, else what login got.")
]

Confirmed = Annotated[
    bool, typer.Option("--confirmed", help="See all that was acknowledged before, on any node.")
]


def remember(context: typer.Context, url: str | None, api_key: str | None, confirmed: bool) -> None:
    """Keep where to go, and how to ask there, for the command that follows."""
    try:
        default_url, default_key = client_environment()
    except InvalidDocument as error:
        refuse(str(error.problems[0]), WRONG_USAGE)
    where = url or default_url
    context.obj = (where, api_key or default_key or token_of(where), confirmed)


@contextmanager
def connected(
    context: typer.Context, *, patience_s: float = 0.0, confirmed: bool = False
) -> Iterator[Client]:
    """A client; what it raises is said in words and becomes the exit code.

    Args:
        context: of the command.
        patience_s: seconds that an answer may take beyond the usual.
        confirmed: behave as with `--confirmed`.
    """
    url, api_key, is_asked_for = context.find_root().obj
    confirmed = confirmed or is_asked_for
    timeout_s = TIMEOUT_S + patience_s
    try:
        with (
            closing(Client(url, api_key, timeout_s=timeout_s, confirmed=confirmed)) as client,
            hearing() as heard,
        ):
            yield client
        for one in heard:
            say(f"warning: {warning_words(one)}")
    except ApiError as error:
        is_unknown = error.code == "UNAUTHENTICATED" and not api_key
        message = f"nobody is logged in at {url}" if is_unknown else error.message
        say(f"{message} [{error.code}]")
        for line in _faults(error):
            say(f"  {line}")
        raise typer.Exit(REFUSED) from None
    except Unreachable as error:
        say(str(error))
        say(f"  {remedy(error.reason)}")
        raise typer.Exit(NOT_REACHABLE) from None
    except InvalidDocument as error:
        for problem in error.problems:
            say(str(problem))
        if isinstance(error, NotUnicode):
            say("  chronosctl --encoding cp1252 ... reads it, if that is its encoding")
        raise typer.Exit(WRONG_USAGE) from None
    except ValueError as error:
        # The address or the document is such that no request can be written.
        say(f"cannot ask {url}: {error}")
        raise typer.Exit(WRONG_USAGE) from None


def _faults(error: ApiError) -> Iterator[str]:
    """What the message does not say already."""
    if error.is_forbidden or error.code == "UNAUTHENTICATED":
        yield error.remedy
        return
    for detail in error.details:
        field, reason, hint = (detail.get(key, "") for key in ("field", "reason", "hint"))
        yield (f"{field}: {reason}" if field else reason) + (f" ({hint})" if hint else "")


def remedy(reason: str) -> str:
    """What helps somebody whom no node answered.

    >>> remedy("[SSL: CERTIFICATE_VERIFY_FAILED] self-signed certificate")
    'set CHRONOS_CA_FILE to the file of the authority that issued its certificate'
    """
    if "CERTIFICATE_VERIFY_FAILED" in reason:
        return "set CHRONOS_CA_FILE to the file of the authority that issued its certificate"
    if "certificate required" in reason.lower().replace("_", " "):
        return "set CHRONOS_CLIENT_CERT and CHRONOS_CLIENT_KEY to the files of your certificate"
    return "start one, or set CHRONOS_URL to the address that its terminal shows"


def say(text: str) -> None:
    """One line to standard error."""
    sys.stderr.write(f"chronosctl: {text}\n")


def refuse(text: str, code: int = REFUSED) -> NoReturn:
    """Say why not, and end."""
    say(text)
    raise typer.Exit(code)
