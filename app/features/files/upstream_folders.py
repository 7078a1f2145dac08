"""Lends a job the working folders of the upstream jobs of its project.

On a laptop, the scripts of a project share one folder. Without this, a report that reads
`data/*.csv` would succeed on none of the files that the job before it has written.
"""

from __future__ import annotations

import asyncio
import shlex
from functools import lru_cache
from pathlib import Path

from msgspec import structs

from app.features.files.copier import ContentCopier
from app.features.files.working_folders import WorkingFolders
from app.node.context import NodeContext
from engine.core.errors import ChronosError
from engine.core.ids import JobId
from engine.files.code_archive import LOCK, open_archive
from engine.files.folder_contents import is_replaceable
from engine.files.folder_layers import Entry, Kind, Layer, encode_layer
from engine.files.store import Area, ContentId
from engine.model.jobs.job import Job
from engine.model.runs.working_folder import Commits


class UpstreamFolders:
    """Its coroutines raise `ChronosError` if content is missing, or if two jobs' files clash."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._store = node.dispatch.contents
        self._folders = node.get(WorkingFolders)

    async def add_to(self, job: Job, commits: Commits) -> Commits:
        """Return what an attempt starts with: its own commits, and then the upstream files.

        No run commits that last layer, so its content is deleted soon after the attempt.
        """
        lenders = [each for each in self._upstream_jobs(job) if await self._shares_code(job, each)]
        if not lenders:
            return commits
        own = await self._folders.state(job.id, commits)
        lent: Layer = {}
        for lender in lenders:
            state = await self._folders.state(lender.id, self._node.view.folder_commits(lender.id))
            for path, stored in state.items():
                # The job's own change to the file must succeed its own last version.
                version = own[path].version if path in own else ""
                entry = structs.replace(stored, upstream=lender.name, version=version)
                if _is_lent(path, entry) and _wins(job, path, entry, lent.get(path, own.get(path))):
                    lent[path] = entry
        if not lent:
            return commits
        ids = {lender.name: lender.id for lender in lenders}
        contents = {(ids[entry.upstream], entry.content) for entry in lent.values() if entry.size}
        paths = [await self._folders.path(owner, digest) for owner, digest in contents]
        try:
            layer = await asyncio.to_thread(self._store_layer, job.id, lent, paths)
        except OSError as error:
            raise ChronosError(f"its upstream jobs' files cannot be provided: {error}") from error
        return *commits, (layer,)

    def _upstream_jobs(self, job: Job) -> list[Job]:
        """Return the jobs of its namespace that lead to a job and have files, in a fixed order."""
        view = self._node.view
        found, unvisited = dict[JobId, Job](), [job]
        while unvisited:
            for name in unvisited.pop().spec.depends_on:
                upstream = view.job(name)
                if upstream and upstream.namespace == job.namespace and upstream.id not in found:
                    found[upstream.id] = upstream
                    unvisited.append(upstream)
        return [
            upstream
            for upstream in found.values()
            if upstream.spec.keeps_folder and view.folder_commits(upstream.id)
        ]

    async def _shares_code(self, job: Job, upstream: Job) -> bool:
        ours, theirs = job.spec.code, upstream.spec.code
        if not (ours and theirs):
            return False
        if ours.digest == theirs.digest:
            return True
        archives = [ContentId(Area.CODE, job.namespace, code.digest) for code in (ours, theirs)]
        for archive in archives:
            await self._node.get(ContentCopier).fetch(archive)
        return await asyncio.to_thread(_is_one_project, *map(self._store.path, archives))

    def _store_layer(self, job_id: JobId, lent: Layer, contents: list[Path]) -> str:
        """Store a layer under a job's ID, because its worker may read nothing of other jobs."""
        for path in contents:
            self._store.link(path, ContentId(Area.FOLDERS, job_id, path.name))
        return self._store.add(Area.FOLDERS, job_id, [encode_layer(lent)]).digest


def _is_lent(path: str, entry: Entry) -> bool:
    """Return whether an entry is work for later jobs, unlike a changed source file."""
    if not entry.code_digest:
        return True
    return entry.digest != entry.code_digest and not is_replaceable(path)


def _wins(job: Job, path: str, entry: Entry, other: Entry | None) -> bool:
    """Return whether an upstream entry takes the place of another job's, or refuse to choose."""
    if other is None:
        return True
    if (entry.kind, entry.digest, entry.target) == (other.kind, other.digest, other.target):
        return True
    if is_replaceable(path) or Kind.DELETED in (entry.kind, other.kind):
        return entry.modified_ns > other.modified_ns
    name = other.upstream or job.name
    raise ChronosError(
        f"{entry.upstream} and {name} have different files named {path} in their working folders; "
        "make them steps of one workflow, or give each file its own name, and then run "
        f"chronosctl job folder {job.namespace}/{name} {shlex.quote(path)} --clear"
    )


@lru_cache(1_024)
def _is_one_project(first: Path, second: Path) -> bool:
    """Return whether two archives are one folder at different times.

    They are if at least half of the files of the smaller one are equal in the other.
    """
    with open_archive(first) as ours, open_archive(second) as theirs:
        our_names, their_names = ours.members.keys() - {LOCK}, theirs.members.keys() - {LOCK}
        equal = sum(ours.read(name) == theirs.read(name) for name in our_names & their_names)
    return equal > 0 and 2 * equal >= min(len(our_names), len(their_names))
