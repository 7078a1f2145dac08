"""The caller's home namespace, which applies to names and documents that have no namespace."""

from __future__ import annotations

from contextlib import closing, suppress
from typing import Final

from typer._click.core import Context
from typer._click.globals import get_current_context

from app.cli.session import FAILED_LOOKUP
from app.client.errors import ApiError, Unreachable
from app.config.environment import chosen_namespace
from engine.core.errors import InvalidDocument

TIMEOUT_S: Final = 5.0
_GLOBAL_WORDS: Final = ("calendar", "calendars", "cold-storage", "fleet")
"""The kinds and command groups without namespaces that are not named after a resource kind."""


def home_namespace(kind: str = "") -> str:
    """Return the home namespace, or "" if that is `default` or the kind has no namespaces."""
    context = get_current_context(silent=True)
    if context is None or not context.find_root().obj:
        return ""
    if "home" not in context.meta:
        context.meta["home"] = chosen_namespace() or _request_home(context)
    if context.meta["home"] == "default" or kind in _GLOBAL_WORDS:
        return ""
    from engine.model.kinds import KINDS  # slow to import

    is_global = any(
        known.is_global and kind in (name, known.plural) for name, known in KINDS.items()
    )
    return "" if is_global else str(context.meta["home"])


def _request_home(context: Context) -> str:
    """Look up the home namespace. After a failure, the command can send no further request."""
    url, api_key, *_ = context.find_root().obj
    if api_key or "https://" in url:  # otherwise the caller has no key and no certificate
        from httpx import InvalidURL

        from app.client.api import ApiClient

        # Some commands work without a node, and the others report wrong settings themselves.
        with (
            suppress(InvalidDocument, InvalidURL, ValueError, OSError),
            closing(ApiClient(url, api_key, timeout_s=TIMEOUT_S)) as client,
        ):
            try:
                return client.auth.whoami().get("home_namespace", "default")
            except (ApiError, Unreachable) as error:
                context.meta[FAILED_LOOKUP] = error
    return "default"
