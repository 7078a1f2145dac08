"""Budget for the dispatch thread's work on an HTTPS fire. Other stages do not depend on TLS."""

import threading

from tests.budgets.counts import per_fire
from tests.budgets.probe import CallCounter
from tests.kit.engine.http2 import run, serving
from tests.kit.jobs import SECOND

CALLS_PER_FIRE = 80
"""About a quarter above the count, as in `test_budgets.py`."""
BURSTS = (41, 43, 47)
"""Small enough for one HTTP/2 connection."""


def test_an_https_fire_stays_within_its_budget(tmp_path, monkeypatch):
    counter = CallCounter()
    monkeypatch.setattr(threading, "_profile_hook", counter.profile)
    # On a slow machine, requests would wait long enough to have their log turned on.
    monkeypatch.setattr("engine.dispatch.http.resending.CROSSING_US_MAX", 600 * SECOND)
    counts, functions = [], set()
    with serving(tmp_path, "h2") as (site, bench):
        run(bench, site.url, "exe_first")
        for size in BURSTS:
            counter.take()
            run(bench, site.url, *(f"exe_{size}_{number}" for number in range(size)))
            calls = counter.take()
            counts.append(per_fire(calls, size))
            functions.update(call["function"].rpartition(".")[2] for call in calls)
    first, second, third = counts
    count = (first & second) | (first & third) | (second & third)
    assert 0 < count.total() <= CALLS_PER_FIRE, count
    # These calls are no multiple of a burst's size, so the count above would miss them.
    assert not functions & {"_on_log", "_on_socket"}
