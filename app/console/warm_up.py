"""Does the slow part of a page's first use ahead of time, in the console and in its node."""

from __future__ import annotations

import importlib
import inspect
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import cache, partial
from typing import Final

import plotly.graph_objects as go
import streamlit as st

from app.client.api import ApiClient
from app.client.errors import ApiError, Unreachable
from app.client.timeouts import REPORT_TIMEOUT_S
from app.console.early_start import start_analysis_process
from app.console.navigation import ConsolePage, find_pages
from app.console.session import WHO, Console
from app.console.widgets.time_range import TimeRange

DELAY_S: Final = 1.5
"""After the first page is sent, a browser on this machine needs the processors for this long."""
ANALYZED_JOBS_MAX: Final = 500
"""With more jobs, the analyses cost too much to compute unrequested."""
_WARMED: Final = "_has_warmed_node"
_warming: Final = threading.Lock()


@cache
def console_pages() -> Sequence[ConsolePage]:
    """Return the pages of all features. The first call imports them."""
    return find_pages()


def warm_up_console() -> None:
    """Import the pages, and have the libraries do what they would leave to the first visit."""
    console_pages()
    importlib.import_module("streamlit.emojis")  # compiles a very long pattern
    inspect.stack()  # finds the file of every module, as Streamlit does for its first element
    go.Figure({"data": [{"type": "bar"}], "layout": {"template": {}}}).to_json()


def warm_up_node(console: Console) -> None:
    """Once in a session, have the node prepare the slow responses of the menu's pages."""
    may_read = WHO in st.session_state and console.may("execution:read")
    if _WARMED in st.session_state or not may_read:
        return
    st.session_state[_WARMED] = True
    if _warming.acquire(blocking=False):
        arguments = console.client, console.namespace, console.zone
        timer = threading.Timer(DELAY_S, _warm_up, arguments)
        timer.daemon = True
        timer.start()


def _warm_up(client: ApiClient, namespace: str, zone: str) -> None:
    try:
        send_first_requests(client, namespace, zone)
    except RuntimeError:
        if not client.http.is_closed:  # the cache of clients may drop this one at any time
            raise
    finally:
        _warming.release()


def send_first_requests(client: ApiClient, namespace: str, zone: str) -> None:
    """Send what the menu's pages would, and discard the responses. Each page reports its errors."""
    with suppress(ApiError, Unreachable):
        for request in _first_requests(client, namespace, zone):
            with suppress(ApiError):
                request()


def _first_requests(client: ApiClient, namespace: str, zone: str) -> Iterator[Callable[[], object]]:
    """Yield the requests that start a process on the node, or whose response it caches."""
    send = partial(client.send, timeout=REPORT_TIMEOUT_S)
    yield partial(start_analysis_process, client)
    yield partial(send, "POST", "/api/v1/sql", document={"sql": "FROM executions LIMIT 0"})
    yield client.templates.list
    if not 0 < client.jobs.list(limit=1).first()["total"] <= ANALYZED_JOBS_MAX:
        return
    yield partial(client.list_recommendations, namespace=namespace or None)
    plan = {"namespace": namespace, "allow_cached": True}
    yield partial(send, "POST", "/api/v1/night/plan", document=plan)
    week = TimeRange.parse("7d", zone=zone).without_today()
    report = {"from": week.since, "to": week.until, "zone": zone, "namespace": namespace or None}
    yield partial(send, "GET", "/api/v1/reports/weekly", report)
