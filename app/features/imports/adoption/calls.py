"""The requests about an adopted machine that `cron adopt` and `cron restore` share."""

from __future__ import annotations

from http import HTTPStatus
from pathlib import Path
from typing import Any, NamedTuple

import msgspec

from app.cli.session import refuse
from app.client.api import ApiClient
from app.client.errors import ApiError
from app.features.imports.adoption.machine import MachineCrontabs


class AdoptionOptions(NamedTuple):
    """A machine, and the options with which it is adopted."""

    host: str
    root: Path
    namespace: str = "default"
    timezone: str = ""
    encoding: str = ""
    follow: bool = False


def adopt_machine(
    client: ApiClient, options: AdoptionOptions, crontabs: MachineCrontabs, *, dry_run: bool = False
) -> Any:
    """Have a machine's worker watch it, and return the lines that it follows and their problems."""
    document = {
        **{
            name: getattr(options, name) for name in ("namespace", "timezone", "encoding", "follow")
        },
        "root": str(options.root.resolve()),
        "crontabs": msgspec.to_builtins(crontabs),
    }
    path = f"/api/v1/adoptions/{options.host}"
    return client.request("PUT", path, params={"dry_run": dry_run}, document=document)


def release_machine(client: ApiClient, host: str) -> None:
    """Stop watching a machine, if it is watched."""
    try:
        client.request("DELETE", f"/api/v1/adoptions/{host}")
    except ApiError as error:
        if error.status != HTTPStatus.NOT_FOUND:
            raise


def adoption_of(client: ApiClient, host: str) -> Any:
    """Return the document of an adopted machine, or None if it is not watched."""
    adoptions = client.request("GET", "/api/v1/adoptions")["adoptions"]
    return next((adoption for adoption in adoptions if adoption["host"] == host), None)


def imported_jobs(client: ApiClient, host: str, **filters: Any) -> dict[str, Any]:
    """Return the jobs that came from a machine's crontabs, by `namespace/name`."""
    jobs = client.jobs.list(tag=["source:crontab", f"origin-host:{host}"], **filters)
    return {f"{job['namespace']}/{job['name']}": job for job in jobs}


def check_can_disable(client: ApiClient, names: list[str]) -> None:
    """Exit if a Git sync would enable one of these jobs again, so that its line would run twice."""
    if reverted := [
        name
        for namespace in sorted({name.partition("/")[0] for name in names})
        for job in client.jobs.list(namespace=namespace, tag=["source:crontab"], compact=True)
        if (name := f"{namespace}/{job['name']}") in names and job["is_enabled_by_git"]
    ]:
        refuse(
            f"nothing was switched: Git would enable {', '.join(reverted)} again; remove the "
            "field enabled from the documents, or disable the repository"
        )
