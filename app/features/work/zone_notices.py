"""Tells the user of a command how the node reads a period, which is in each job's time zone."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from app.cli.listing import PAGE_SIZE
from app.cli.session import print_notice
from app.client.errors import ApiError
from engine.core.english import abridged_list

if TYPE_CHECKING:
    from app.client.api import ApiClient


def mention_job_zones(
    client: ApiClient,
    since: str,
    until: str,
    jobs: Sequence[str],
    tags: Sequence[str],
    namespace: str,
) -> None:
    """Say if a time of day is read in another zone than the machine's."""
    # Slow to import, and completion needs neither.
    from engine.core.clock import SystemClock
    from engine.timing.moments import depends_on_zone, parse_time

    now_us = SystemClock().now_us()

    def instant(text: str, zone: str | None) -> int:
        return parse_time(text, zone, now_us)

    times = [text for text in (since, until) if depends_on_zone(text)]
    zones = _job_zones(client, jobs, tags, namespace) if times else []
    for text in times:
        if others := [zone for zone in zones if instant(text, zone) != instant(text, None)]:
            print_notice(
                f"{text} is read in each job's time zone ({abridged_list(others, 3)}), not in this "
                "machine's; to choose one, add it, as in '21:00 UTC'"
            )


def _job_zones(
    client: ApiClient, jobs: Sequence[str], tags: Sequence[str], namespace: str
) -> list[str]:
    zones = set[str]()
    with suppress(ApiError):  # the command reports its own error, if it has one
        zones.update(client.jobs.read(job)["timezone"] for job in jobs)
        tag_filters = [[tag] for tag in tags] if jobs or tags else [[]]
        for tag in tag_filters:
            found = client.jobs.list(namespace=namespace or None, tag=tag, limit=PAGE_SIZE)
            zones.update(job["timezone"] for job in found.first()["jobs"])
    return sorted(zones)
