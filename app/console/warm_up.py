"""Does the slow part of a page's first use ahead of time, in the console and in its node."""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import timedelta
from functools import cache, partial
from typing import Final

import streamlit as st

from app.client.api import ApiClient
from app.client.errors import ApiError, Unreachable
from app.client.timeouts import REPORT_TIMEOUT_S
from app.console.navigation import ConsolePage, find_pages
from app.console.session import WHO, Console
from app.console.widgets.format import display_now

DELAY_S: Final = 1.0
"""The first page has the node to itself for this long."""
ANALYZED_JOBS_MAX: Final = 500
"""With more jobs, the plan and the recommendations cost too much to compute unrequested."""
_WARMED: Final = "_has_warmed_node"
_warming: Final = threading.Lock()


@cache
def console_pages() -> Sequence[ConsolePage]:
    """Return the pages of all features. The first call imports them."""
    return find_pages()


def warm_up_node(console: Console) -> None:
    """Once in a session, have the node start its SQL processes and analyses in the background."""
    may_read = WHO in st.session_state and console.may("execution:read")
    if _WARMED in st.session_state or not may_read:
        return
    st.session_state[_WARMED] = True
    if _warming.acquire(blocking=False):
        timer = threading.Timer(DELAY_S, _warm_up, (console.client, console.namespace))
        timer.daemon = True
        timer.start()


def _warm_up(client: ApiClient, namespace: str) -> None:
    try:
        send_first_requests(client, namespace)
    except RuntimeError:
        if not client.http.is_closed:  # the cache of clients may drop this one at any time
            raise
    finally:
        _warming.release()


def send_first_requests(client: ApiClient, namespace: str) -> None:
    """Send what Explore, SQL and Schedules would, and discard the responses."""
    chart = {"view": {}, "since": (display_now() - timedelta(hours=1)).isoformat()}
    post = partial(client.send, "POST", timeout=REPORT_TIMEOUT_S)
    requests: list[Callable[[], object]] = [
        partial(post, "/api/v1/explore/chart", document=chart),
        partial(post, "/api/v1/sql", document={"sql": "FROM executions LIMIT 0"}),
        partial(_analyze_schedules, client, namespace),
    ]
    for request in requests:
        with suppress(ApiError, Unreachable):  # the page that needs it reports the error
            request()


def _analyze_schedules(client: ApiClient, namespace: str) -> None:
    if 0 < client.jobs.list(limit=1).first()["total"] <= ANALYZED_JOBS_MAX:
        client.list_recommendations(namespace=namespace or None)
        plan = {"namespace": namespace, "allow_cached": True}
        client.send("POST", "/api/v1/night/plan", document=plan, timeout=REPORT_TIMEOUT_S)
