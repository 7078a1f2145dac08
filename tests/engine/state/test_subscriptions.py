"""Tests for published events and the delivery positions of subscriptions."""

import pytest

from engine.model.events.event import RUN_STARTED
from engine.state.messages.cluster import Barrier
from engine.state.messages.subscriptions import (
    DeliveryProgress,
    EventsUndelivered,
    MoveSubscriptions,
    PublishedEvent,
    PublishEvents,
    ResendEvents,
    Undelivered,
)
from engine.state.rules import subscriptions
from engine.state.subscriptions import ABANDONED, END, LIVE, REPLAY, Cursor, DeliveryPosition

KEY = "subscription/default/s"


def move(machine, turn):
    return machine.lead(
        MoveSubscriptions,
        moved=(DeliveryProgress(KEY, turn, 2, 7, 0),),
        undelivered=(Undelivered(KEY, "{}", 3, 500, "down"),),
    )


def test_a_recent_event_is_published_once(machine, monkeypatch):
    monkeypatch.setattr(subscriptions, "SEEN_MAX", 2)
    counts = [
        machine.ok(PublishEvents(events=(PublishedEvent("default", mark, "{}"),)))
        for mark in (1, 2, 1, 3, 1)
    ]
    assert counts == [1, 1, 0, 1, 1]


def test_a_subscription_starts_at_its_creation_and_keeps_its_position_when_edited(machine):
    machine.level = 4
    machine.save(KEY, event_types=[])
    assert machine.view.delivery_position(KEY).entry == machine.index
    assert move(machine, 0) == 1
    assert len(machine.events(EventsUndelivered)) == 1
    machine.save(KEY, event_types=[RUN_STARTED])
    assert machine.view.delivery_position(KEY) == DeliveryPosition(entry=2, position=7)
    machine.delete(KEY)
    assert move(machine, 0) == 0
    assert machine.refused(ResendEvents(subscription=KEY)).code == "NOT_FOUND"


def test_below_level_5_a_resend_overrides_earlier_progress(machine):
    machine.level = 4
    machine.save(KEY, event_types=[])
    assert machine.ok(ResendEvents(subscription=KEY, after=1)) == 1
    assert (move(machine, 0), machine.events()) == (0, [])
    machine.ok(ResendEvents(subscription=KEY))
    position = machine.view.delivery_position(KEY)
    assert (position.entry, position.again_upto) == (1, machine.index)


@pytest.mark.parametrize("key", [KEY, "trigger/default/t"])
def test_frequent_events_are_watched_only_while_a_listener_wants_them(machine, key):
    machine.save(key, event_types=[RUN_STARTED])
    assert machine.do(Barrier()).watched == (RUN_STARTED,)
    machine.delete(key)
    assert machine.do(Barrier()).watched == ()


def test_resends_have_their_own_cursors_and_the_live_one_never_moves_back(machine):
    machine.save(KEY, event_types=[])
    live = Cursor(reached=(machine.index, END))
    for after in (1, None, 2):
        machine.ok(ResendEvents(subscription=KEY, after=after))
    last = machine.index
    stale = {LIVE: Cursor(reached=(1, 0)), REPLAY: Cursor(reached=(last - 2, END), upto=last - 2)}
    machine.lead(
        MoveSubscriptions, moved=(DeliveryProgress(KEY, 0, 1, 0, 0),), cursors={KEY: stale}
    )
    assert machine.view.delivery_position(KEY).ranges == {
        LIVE: live,
        ABANDONED: Cursor(reached=live.reached, upto=last - 1),
        REPLAY: Cursor(reached=(1, END), upto=last),
    }
