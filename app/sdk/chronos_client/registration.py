"""Registration of a service's jobs: create them, update them, and disable removed ones."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from .client import Client
from .errors import ChronosError, Conflict, Forbidden, NotFound

if TYPE_CHECKING:
    from . import types

SERVICE: Final = "service"
BUILD: Final = "build"
GONE: Final = "gone"
"""Job tags: the owning service, its build, and the build that removed the function."""
TRIES: Final = 10
"""Maximum attempts to save a job when other replicas change it at the same time."""


def register(
    client: Client,
    service: str,
    documents: Sequence[types.JobDocument],
    *,
    namespace: str,
    build: int,
) -> None:
    """Create or update a service's jobs in Chronos. Replicas may call this concurrently.

    If a build number is given, jobs from later builds are left unchanged, and jobs from earlier
    builds whose function no longer exists are disabled.

    Raises:
        ChronosError: Chronos rejects a job, a job of the same name does not belong to this service,
            or no node responds.
    """
    for document in documents:
        _save(client, service, build, document)
    if build:
        names = {document["name"] for document in documents}
        for job in client.jobs.list(namespace=namespace, tag=[f"{SERVICE}:{service}"]):
            tags = job.get("tags") or {}
            if job["name"] not in names and GONE not in tags and _build(tags) < build:
                _retire(client, job["id"], build)


def _save(client: Client, service: str, build: int, document: types.JobDocument) -> None:
    ref = f"{document.get('namespace', 'default')}/{document['name']}"
    for tries in range(TRIES):
        present = _present(client, ref)
        try:
            if present is None:
                client.jobs.create(document | {"enabled": True})
                return
            tags = present.get("tags") or {}
            if tags.get(SERVICE) != service:
                hint = f"add the tag {SERVICE}:{service} to it, or rename the function"
                raise ChronosError(
                    f"the job {ref} does not belong to the service {service}: {hint}"
                )
            if not build or _build(tags) <= build:
                desired = document | {"enabled": True} if GONE in tags else document
                client.jobs.update(ref, desired, if_match=present["version"])
        except Conflict:  # another replica saved the job first
            if tries == TRIES - 1:
                raise
        else:
            return


def _present(client: Client, ref: str) -> types.Job | None:
    """Fetch a job with a linearizable read, or return None if it does not exist."""
    try:
        job: types.Job = client.request(
            "GET", f"/api/v1/jobs/{ref}", {"consistency": "linearizable"}
        )
    except NotFound:
        return None
    return job


def _retire(client: Client, job: str, build: int) -> None:
    comment = f"build {build} no longer has a function for this job"
    tags: dict[str, str | None] = {BUILD: str(build), GONE: str(build)}
    client.jobs.patch(job, {"enabled": False, "tags": tags}, comment=comment)


def _build(tags: Mapping[str, Any]) -> int:
    text = str(tags.get(BUILD, ""))
    return int(text) if text.isdecimal() else 0


def keep_key(client: Client, namespace: str, name: str, key: str) -> None:
    """Store a signing key as a secret in Chronos, unless that secret already exists."""
    try:
        client.secrets.read(f"{namespace}/{name}")
    except NotFound:
        with suppress(Conflict):  # another replica created the secret first
            client.secrets.create({"namespace": namespace, "name": name, "value": key})
    except Forbidden:
        pass  # an operator manages the secret; the job reports an error if it is missing
