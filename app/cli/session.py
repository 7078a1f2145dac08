"""Creates the API client for a `chronosctl` command, and maps its errors to exit codes."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing, contextmanager
from typing import TYPE_CHECKING, Annotated, Final, NoReturn

import typer

from app.cli.logins import default_url, last_login_url, token_of
from app.client.errors import ApiError, Unreachable, manual_topic
from app.client.policy_warnings import collect_warnings, format_warning, take_new_warnings
from app.config.environment import DEFAULT_NODE_URL, client_environment, has_node_url
from engine.core.errors import InvalidDocument, Problem

if TYPE_CHECKING:
    from app.client.api import ApiClient

DONE: Final = 0
REFUSED: Final = 1
WRONG_USAGE: Final = 2
NOT_REACHABLE: Final = 3
WOULD_CHANGE: Final = 5
TIMED_OUT: Final = 6
"""Like `WOULD_CHANGE`, this code is used only with `--detailed-exit-codes`."""

FAILED_LOOKUP: Final = "failed_lookup"
"""The key in a context's `meta` of the error with which the lookup of the home namespace failed."""
INTERRUPT_WAIT_S: Final = 10

Url = Annotated[
    str | None,
    typer.Option(
        "--url",
        help=(
            "URL of a node, or several separated by commas. Defaults to CHRONOS_URL, your "
            "login, or http://127.0.0.1:8080."
        ),
    ),
]
ApiKey = Annotated[
    str | None,
    typer.Option(
        "--api-key",
        help=(
            "API key to authenticate with. Defaults to CHRONOS_API_KEY, or else your login session."
        ),
    ),
]

Linearizable = Annotated[
    bool,
    typer.Option(
        "--linearizable",
        help="Use linearizable reads, which see all earlier acknowledged writes on any node.",
    ),
]
DetailedExitCodes = Annotated[
    bool,
    typer.Option(
        "--detailed-exit-codes",
        help="Exit with 5 if a diff or a dry run of apply finds changes, or 6 if a wait expires.",
    ),
]


def store_client_options(
    context: typer.Context, url: str | None, api_key: str | None, confirmed: bool
) -> None:
    """Store the node URL, credentials and read consistency for the command about to run."""
    try:
        usual_url, default_key = client_environment()
    except InvalidDocument as error:
        refuse(str(error.problems[0]), WRONG_USAGE)
    chosen = url or (usual_url if has_node_url() else default_url())
    context.meta["has_chosen_url"] = bool(chosen)
    node_url = chosen or usual_url
    context.obj = (node_url, api_key or default_key or token_of(node_url), confirmed)


@contextmanager
def connected(
    context: typer.Context, *, patience_s: float = 0.0, confirmed: bool = False
) -> Iterator[ApiClient]:
    """Provide an API client, and turn its errors into messages and exit codes.

    Args:
        context: the context of the command.
        patience_s: extra seconds to wait for a response, beyond the usual timeout.
        confirmed: behave as with `--linearizable`.
    """
    from httpx import InvalidURL  # `--help` starts faster without httpx

    from app.client.api import TIMEOUT_S, ApiClient

    url, api_key, is_asked_for = context.find_root().obj
    confirmed = confirmed or is_asked_for
    timeout_s = TIMEOUT_S + patience_s
    try:
        with (
            closing(ApiClient(url, api_key, timeout_s=timeout_s, confirmed=confirmed)) as client,
            collect_warnings(),
        ):
            client.http.event_hooks["request"].append(lambda _: _raise_failed_lookup(context))
            notices: set[str] = set()
            client.http.event_hooks["response"].append(
                lambda response: notices.update(response.headers.get_list("X-Chronos-Notice"))
            )
            try:
                yield client
            except typer.Exit:  # the command has done part of its work, or reports a failed run
                print_pending_warnings()
                raise
            for notice in notices:
                print_notice(notice)
            print_pending_warnings()
    except ApiError as error:
        is_unknown = error.code == "UNAUTHENTICATED" and not api_key
        message = f"you are not logged in at {url}" if is_unknown else error.message
        _print_api_error(error, message)
        raise typer.Exit(REFUSED) from None
    except Unreachable as error:
        print_notice(str(error))
        print_notice(f"  {_remedy_of_login(context, url) or remedy(error.reason)}")
        _print_manual_hint(error)
        raise typer.Exit(NOT_REACHABLE) from None
    except InvalidDocument as error:
        for problem in error.problems:
            print_notice(str(problem))
        raise typer.Exit(WRONG_USAGE) from None
    except (ValueError, InvalidURL) as error:
        # The URL or the document is so malformed that no request can be built.
        print_notice(f"cannot send a request to {url}: {error}")
        raise typer.Exit(WRONG_USAGE) from None


def print_pending_warnings() -> None:
    """Print the node's warnings that are not shown yet, as a command must before a question."""
    for warning in take_new_warnings():
        print_warning(format_warning(warning))


def for_each[T](names: Iterable[T], action: Callable[[T], str]) -> None:
    """Call `action` with each name, and print its result. A refusal affects only that name.

    Raises:
        ApiError: the last refusal, after all names were tried. Earlier ones are printed.
    """
    refusal = None
    for name in names:
        try:
            sys.stdout.write(f"{action(name)}\n")
        except ApiError as error:
            if refusal:
                _print_api_error(refusal, refusal.message)
            refusal = error
    if refusal:
        raise refusal


def exit_code(context: typer.Context, detailed: int, usual: int = REFUSED) -> int:
    """Return the `detailed` code if `--detailed-exit-codes` was given, or else the `usual` one."""
    return detailed if context.find_root().params["detailed_exit_codes"] else usual


def _print_api_error(error: ApiError, message: str) -> None:
    print_notice(f"{message} [{error.code}]")
    for line in _detail_lines(error):
        print_notice(f"  {line}")
    _print_manual_hint(error)


def _print_manual_hint(error: ApiError | Unreachable) -> None:
    if topic := manual_topic(error):
        print_notice(f"  {manual_hint(topic)}")


def manual_hint(topic: str) -> str:
    """Return a hint with the command that prints a section of the manual."""
    return f"for help, run: chronosctl docs '{topic}'"  # some shells expand an unquoted `#`


def _detail_lines(error: ApiError) -> Iterator[str]:
    """Yield the details and hints of an API error that its message does not include."""
    if error.is_forbidden or error.code == "UNAUTHENTICATED":
        yield error.remedy
        return
    for index, detail in enumerate(error.details):
        field, reason, hint = (detail.get(key, "") for key in ("field", "reason", "hint"))
        if index or reason not in error.message:  # a message quotes at most the first detail
            yield str(Problem(field, reason, hint))
        elif hint not in error.message:
            yield hint if field in error.message else f"{field}: {hint}"
        elif field not in error.message:
            yield f"field: {field}"


def _remedy_of_login(context: typer.Context, url: str) -> str:
    """Return a hint for a user who chose no node, but has logged in to one that is not local."""
    if context.meta.get("has_chosen_url") or url != DEFAULT_NODE_URL:
        return ""
    if (last := last_login_url()) in ("", url):
        return ""
    return f"you last logged in at {last}; to use it, run: chronosctl login {last} --default"


def remedy(reason: str) -> str:
    """Return a hint for the user when no node could be reached.

    >>> remedy("[SSL: CERTIFICATE_VERIFY_FAILED] self-signed certificate")
    'run chronosctl cluster trust, or set CHRONOS_CA_FILE to the CA that issued its certificate'
    """
    if "certificate has expired" in reason or "certificate is not yet valid" in reason:
        return "renew the node's certificate (server.http.tls.cert_file), or correct this clock"
    if "ALERT_CERTIFICATE_EXPIRED" in reason:
        return "renew your own certificate, which CHRONOS_CLIENT_CERT names"
    if "certificate is not valid for" in reason:
        return "use a host name or address that the node's certificate lists"
    if "CERTIFICATE_VERIFY_FAILED" in reason:
        return (
            "run chronosctl cluster trust, or set CHRONOS_CA_FILE to the CA that issued its "
            "certificate"
        )
    if "certificate required" in reason.lower().replace("_", " "):
        return "set CHRONOS_CLIENT_CERT and CHRONOS_CLIENT_KEY to the files of your certificate"
    if "disconnected without sending a response" in reason:
        return "if the node uses TLS, its URL must start with https://; otherwise, check its log"
    return "start a node, or set CHRONOS_URL to the address that a running node prints"


def print_notice(text: str) -> None:
    """Write one line to standard error, prefixed with the program's name."""
    sys.stderr.write(f"chronosctl: {text}\n")


def print_warning(warning: Problem | str) -> None:
    """Write a warning to standard error."""
    print_notice(f"warning: {warning}")


def _raise_failed_lookup(context: typer.Context) -> None:
    """Keep a command whose home namespace is unknown from acting on the namespace `default`."""
    if error := context.meta.get(FAILED_LOOKUP):
        raise error


def refuse(text: str, code: int = REFUSED) -> NoReturn:
    """Print an error message and exit with the given code."""
    print_notice(text)
    raise typer.Exit(code)


def allow_interrupt(notice: str) -> None:
    """Show a notice at a terminal, and wait long enough for its reader to press Ctrl+C.

    Unlike a question, this cannot block a script that was started from that terminal.
    """
    if sys.stderr.isatty():
        print_notice(f"{notice}\ncontinuing in {INTERRUPT_WAIT_S} seconds; press Ctrl+C to stop")
        time.sleep(INTERRUPT_WAIT_S)


def confirm(question: str, *, yes: bool) -> None:
    """Exit unless the user agrees, or has passed `--yes`."""
    sys.stdout.flush()
    try:
        if not yes:
            typer.confirm(question, abort=True, err=True)
    except typer.Abort:
        refuse("nothing was changed; to go on without this question, pass --yes")
