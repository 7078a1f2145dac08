from __future__ import annotations

from pathlib import Path

import pytest

from app.auth.audit_events import DISTINCT_EVENTS_MAX, PERIOD_US, AccessAuditor, AccessEvent
from engine.core.errors import NotReady
from engine.state.messages import Accepted, Command
from engine.state.messages.audit import Attempt, NoteAttempts


class Clock:
    now = 1_000_000

    def now_us(self) -> int:
        return self.now


class Store:
    def __init__(self) -> None:
        self.noted: list[Attempt] = []
        self.is_ready = True

    async def propose(self, command: Command, *, actor: str, request_id: str = "") -> Accepted:
        if not self.is_ready:
            raise NotReady("no leader")
        assert isinstance(command, NoteAttempts)
        self.noted += command.attempts
        return Accepted()

    def taken(self) -> list[tuple[str, int]]:
        counts = [(attempt.action, attempt.times) for attempt in self.noted]
        self.noted.clear()
        return counts


def make_auditor() -> tuple[AccessAuditor, Store, Clock]:
    store, clock = Store(), Clock()
    # partial fakes
    return AccessAuditor("n1", store, clock), store, clock  # type: ignore[arg-type]


async def test_identical_events_are_counted_and_recorded_hourly() -> None:
    attempts, store, clock = make_auditor()
    refused = AccessEvent("delete_job", "eve", code="FORBIDDEN")
    attempts.note(refused)
    await attempts.flush()
    assert store.taken() == [("delete_job", 1)]
    for _ in range(1000):
        attempts.note(refused)
    await attempts.flush()
    assert store.taken() == []
    clock.now += PERIOD_US
    await attempts.flush()
    assert store.taken() == [("delete_job", 1000)]
    clock.now += PERIOD_US
    await attempts.flush()
    assert not attempts._tallies, "what is over takes no room"


async def test_unauthenticated_flood_is_aggregated_without_hiding_known_users() -> None:
    attempts, store, _ = make_auditor()
    for number in range(3 * DISTINCT_EVENTS_MAX):
        attempts.note(AccessEvent("authenticate", address=f"::{number}", code="UNAUTHENTICATED"))
    attempts.note(AccessEvent("delete_job", "eve", code="FORBIDDEN"))
    await attempts.flush()
    counts = store.taken()
    assert len(counts) == DISTINCT_EVENTS_MAX + 2
    assert ("authenticate", 2 * DISTINCT_EVENTS_MAX) in counts
    assert ("delete_job", 1) in counts


async def test_no_event_is_lost_without_a_leader_or_at_shutdown() -> None:
    attempts, store, _ = make_auditor()
    store.is_ready = False
    attempts.use("secret/etl/api.value")
    attempts.use("session")
    await attempts.flush()
    store.is_ready = True
    attempts.use("secret/etl/api.value")
    await attempts.flush(whole=True)
    assert [(attempt.action, attempt.target, attempt.namespace) for attempt in store.noted] == [
        ("use_secret", "secret/etl/api", "etl")
    ] * 2


@pytest.mark.parametrize("text", ["", "x" * 10_000])
async def test_long_target_is_truncated(text: str, tmp_path: Path) -> None:
    attempts, store, _ = make_auditor()
    attempts.note(AccessEvent("call", "eve", target=text))
    await attempts.flush()
    assert len(store.noted[0].target) <= 200
