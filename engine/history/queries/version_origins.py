"""Finds job versions by their origin."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from typing import Final, NamedTuple

import msgspec
import orjson

from engine.core.ids import Instant, JobId
from engine.history.migrations.origins import COMMENT_PATTERNS, origin_from_comment
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql
from engine.model.jobs.job import Document
from engine.model.jobs.origin import OriginKind, VersionOrigin
from engine.model.jobs.target_document import recorded_document
from engine.state.migrations.crontab_origins import with_crontab_origin

VERSIONS_MAX: Final = 20_000


class RecordedVersion(NamedTuple):
    """A version of a job, with its origin."""

    job_id: JobId
    job_name: str
    namespace: str
    version: int
    at_us: Instant
    by: str
    origin: VersionOrigin


class ImportedVersion(NamedTuple):
    """A job's configuration at one version, and whether an import created that version."""

    config: Document
    is_import: bool


def versions_by_origin(
    history: Readable,
    *kinds: OriginKind,
    batch: str | None = None,
    jobs: Collection[JobId] | None = None,
    most: int | None = VERSIONS_MAX,
) -> list[RecordedVersion]:
    """Return the versions of these kinds, newest first: all, or those of a batch or some jobs."""
    parameters = {
        "kinds": [kind.value for kind in kinds],
        "former": "|".join(COMMENT_PATTERNS[kind] for kind in kinds),
        "batch": batch,
        "jobs": None if jobs is None else [*jobs],
        "most": most,
    }
    rows = fetch_all(history, sql("versions_by_origin"), parameters)
    versions = (
        RecordedVersion._make((*row, _origin(comment, stored))) for *row, comment, stored in rows
    )
    return [
        version
        for version in versions
        if version.origin.kind in kinds and batch in (None, version.origin.batch)
    ]


def imported_versions(
    history: Readable, jobs: Collection[JobId]
) -> dict[JobId, list[ImportedVersion]]:
    """Return each job's first version, and those of imports, each preceded by the one before it."""
    found = versions_by_origin(history, OriginKind.IMPORT, jobs=jobs, most=None)
    imports = {(version.job_id, version.version) for version in found}
    wanted = [
        *imports,
        *((job, number - 1) for job, number in imports),
        *((job, 1) for job in jobs),
    ]
    versions = defaultdict[JobId, list[ImportedVersion]](list)
    for (job, number), document in version_configs(history, wanted).items():
        versions[job].append(ImportedVersion(document, (job, number) in imports))
    return versions


def version_configs(
    history: Readable, wanted: Collection[tuple[JobId, int]]
) -> dict[tuple[JobId, int], Document]:
    """Return the documents of some versions by job and number, each job's oldest first."""
    if not wanted:
        return {}
    parameters = {"jobs": [job for job, _ in wanted], "versions": [number for _, number in wanted]}
    return {
        (job, number): with_crontab_origin(recorded_document(orjson.loads(config)))
        for job, number, config in fetch_all(history, sql("version_configs"), parameters)
    }


def _origin(comment: str, stored: str | None) -> VersionOrigin:
    if stored is None:
        return origin_from_comment(comment)
    return msgspec.json.decode(stored, type=VersionOrigin)
