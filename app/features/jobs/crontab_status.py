"""The lines of `chronosctl status` about the adopted machines of some jobs."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from http import HTTPStatus
from typing import Any

from app.client.api import ApiClient
from app.client.errors import ApiError


def crontab_lines(client: ApiClient, jobs: Collection[Mapping[str, Any]]) -> Iterator[str]:
    """Yield the alarms of the jobs' machines and, for a single job, whether it has a line."""
    hosts = {job["tags"].get("origin-host") for job in jobs} - {None}
    try:
        adoptions = client.request("GET", "/api/v1/adoptions")["adoptions"] if hosts else []
    except ApiError as error:
        # A user of one namespace may not list machines.
        if error.status != HTTPStatus.FORBIDDEN:
            raise
        return
    for adoption in (adoption for adoption in adoptions if adoption["host"] in hosts):
        yield from (f"Alarm: {message}" for message in adoption["alarms"])
        for job in jobs if len(jobs) == 1 and adoption["follow"] else ():
            name = f"{job['namespace']}/{job['name']}"
            crontab = f"{job['tags'].get('origin')} on {adoption['host']}"
            if name in adoption["jobs"]:
                yield f"{name} follows its line in {crontab}."
            elif name in adoption["removed_jobs"]:
                yield f"{name} does not run, because {crontab} no longer has its line."
