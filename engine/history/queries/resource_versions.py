"""Reads the earlier versions of a resource. Versions restart when it is created anew."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

import orjson

from engine.core.clock import rfc3339
from engine.core.ids import Instant
from engine.history.readable import Readable
from engine.history.storage.sqlfiles import sql
from engine.model.jobs.job import Document


class ResourceHistory(NamedTuple):
    """The versions of a resource, newest first, and who deleted it if it no longer exists."""

    versions: list[Document]
    deleted: Document | None
    last_deleted_us: Instant = 0
    """When a resource of this name was last deleted, even if it has been created again."""
    former_job_names: Mapping[int, str] = {}
    """For each version in which the resource followed a renamed or moved job, its earlier name."""


def resource_history(history: Readable, key: str) -> ResourceHistory:
    """Return the version history of the resource with this key (see `key_of`)."""
    kind, namespace, name = key.split("/")
    parameters = {"kind": kind, "namespace": namespace, "name": name}
    with history.cursor() as db:
        rows = db.execute(sql("resource_versions"), parameters).fetchall()
        [(last_deleted_us,)] = db.execute(sql("resource_last_deleted"), parameters).fetchall()
    versions, deleted, former_job_names = list[Document](), None, dict[int, str]()
    for change, version, config, fields, recorded_us, author, comment, former_job_name in rows:
        if change == "deleted":
            if not versions:  # otherwise it has been restored
                deleted = {"at": rfc3339(recorded_us), "by": author, "comment": comment}
            continue
        if former_job_name:
            former_job_names[version] = former_job_name
        versions.append(
            {
                "version": version,
                "config": orjson.loads(config),
                "fields": orjson.loads(fields),
                "created_at": rfc3339(recorded_us),
                "created_by": author,
                "comment": comment,
            }
        )
    return ResourceHistory(versions, deleted, last_deleted_us, former_job_names)
