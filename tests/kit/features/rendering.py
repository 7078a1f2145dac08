"""Renders the message about an incident."""

import asyncio

from msgspec import structs

from engine.model.incident import NotificationReason
from tests.kit.incidents import incident

OPENED, RESOLVED = NotificationReason.OPENED, NotificationReason.RESOLVED
CHANNEL = {"name": "ops", "address": "http://127.0.0.1/unused"}


def about(api_node, *names, **fields):
    jobs = tuple(api_node.store.view.job(f"default/{name}").id for name in names)
    return incident(jobs=jobs, jobs_total=len(jobs), namespace="default", **fields)


async def render(api_node, record, news=OPENED, channel="default/ops", jobs=()):
    await api_node.context.keyring.ready()
    message = structs.replace(record.message(f"channel/{channel}", news, 0), jobs=jobs)
    return await asyncio.to_thread(api_node.sender.note, record, message)
