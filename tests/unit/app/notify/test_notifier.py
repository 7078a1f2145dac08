"""A restart of the notifier repeats no message."""

import asyncio

from app.notify import notifier as module
from app.notify import planning
from app.notify.notifier import Notifier
from engine.core.supervisor import spawn
from engine.core.version import LEVEL
from engine.state.messages.cluster import ClaimLeadership
from tests.kit.door import open_door


async def test_a_message_that_was_sent_but_not_recorded_is_not_sent_again(tmp_path, monkeypatch):
    monkeypatch.setattr(module, "PACE_S", 0.01)
    monkeypatch.setattr(planning, "GATHERED_US", 0)
    sent, errors = [], [RecursionError()]

    def level():
        if sent and errors:
            raise errors.pop()
        return LEVEL

    async with open_door(tmp_path) as (door, client):
        await client.post("/api/v1/channels", json={"name": "ops", "address": "http://127.0.0.1/"})
        store = door.store
        store.apply(ClaimLeadership(node="chronos-1", nonce="notifier"))
        notifier = Notifier(
            "chronos-1",
            store,
            door.services.clock,
            epoch=lambda: store.view.epoch,
            level=level,
            alarms=lambda: ["the disk is slow"],
            send=lambda _incident, message: sent.append(message.id),
        )

        def is_recorded():
            incidents = store.view.incidents()
            return any(message.delivered_us for found in incidents for message in found.messages)

        task = spawn("notifier", notifier.run)
        async with asyncio.timeout(60):
            while not is_recorded():  # noqa: ASYNC110
                await asyncio.sleep(0.01)
        task.cancel()
        await asyncio.wait([task])
    assert (len(sent), errors) == (1, [])
