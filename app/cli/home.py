"""The caller's home namespace, which applies to names and documents that have no namespace."""

from __future__ import annotations

import re
import time
from contextlib import closing, suppress
from typing import Any, Final

from typer._click.globals import get_current_context

from app.client.errors import ApiError, Unreachable
from app.config.environment import chosen_namespace
from engine.core.errors import InvalidDocument

TIMEOUT_S: Final = 2.0
_GLOBAL_WORDS: Final = ("calendar", "calendars", "cold-storage", "fleet")
"""The kinds and command groups without namespaces that are not named after a resource kind."""


def home_namespace(kind: str = "") -> str:
    """Return the home namespace, or "" if that is `default` or the kind has no namespaces."""
    context = get_current_context(silent=True)
    if context is None or not context.find_root().obj:
        return ""
    if "home" not in context.meta:
        context.meta["home"] = chosen_namespace() or _request_home(*context.find_root().obj[:2])
    if context.meta["home"] == "default" or kind in _GLOBAL_WORDS:
        return ""
    from engine.model.kinds import KINDS  # slow to import

    is_global = any(
        known.is_global and kind in (name, known.plural) for name, known in KINDS.items()
    )
    return "" if is_global else str(context.meta["home"])


def _request_home(url: str, api_key: str | None) -> str:
    if api_key or "https://" in url:  # otherwise the caller has no key and no certificate
        from httpx import InvalidURL

        from app.client.api import ApiClient

        # Some commands work without a node, and the others report these errors themselves.
        with (
            suppress(ApiError, Unreachable, InvalidDocument, InvalidURL, ValueError, OSError),
            closing(ApiClient(url, api_key, timeout_s=TIMEOUT_S)) as client,
        ):
            client.http.event_hooks["response"].append(_wait_for_rate_limit)
            return client.auth.whoami().get("home_namespace", "default")
    return "default"


def _wait_for_rate_limit(response: Any) -> None:
    """Wait if the lookup used up the caller's rate limit, so that the command is not refused."""
    waits_s = re.findall(r";r=0;t=(\d+)", response.headers.get("RateLimit", ""))
    if waits_s and response.is_success:
        time.sleep(min(60, max(map(int, waits_s))))
