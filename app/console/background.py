"""Sends a page's independent requests at the same time, instead of one after another."""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor


def in_background[**P, T](request: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> Future[T]:
    """Call a function in a thread of its own. It must not use Streamlit or the session's state.

    >>> in_background(int, "11", base=2).result()
    3
    """
    executor = ThreadPoolExecutor(1, "console-request")
    future = executor.submit(request, *args, **kwargs)
    executor.shutdown(wait=False)
    return future
