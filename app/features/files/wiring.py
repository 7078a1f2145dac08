"""Connects the store to writes, commands and disk space. Nothing is imported before it is used."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from app.node.context import NodeContext
    from engine.core.ids import Instant, JobId
    from engine.dispatch.protocols.command import ClusterFiles
    from engine.files.store import ContentId
    from engine.files.whereabouts import LostFiles
    from engine.history.retention.policy import LegalHoldScope, Retention
    from engine.model.jobs.code import Code
    from engine.model.jobs.job import Job


def setup(node: NodeContext) -> None:
    async def store_code(code: Code, namespace: str, source: str, folder_of: str) -> None:
        from app.features.files.copier import ContentCopier, ContentGone
        from app.features.files.working_folders import WorkingFolders
        from engine.files.store import Area, ContentId

        await node.get(ContentCopier).store_code(code, namespace, source)
        stored = ContentId(Area.CODE, namespace, code.digest)
        with suppress(ContentGone):  # the job's runs fail with that cause
            await node.get(WorkingFolders).check_new_code(folder_of, stored)

    def cluster_files() -> ClusterFiles:
        from app.features.files.node_files import NodeFiles

        return node.get(NodeFiles)

    def fetch_content(content: ContentId) -> None:
        from app.features.files.copier import ContentCopier, ContentGone

        if not node.dispatch.contents.has(content):
            with suppress(ContentGone):
                asyncio.run(node.get(ContentCopier).fetch(content))

    def lost_files() -> LostFiles:
        from app.features.files.lost_results import LostResults

        return node.get(LostResults)

    def kept_results(retention: Retention, now_us: Instant) -> LegalHoldScope:
        from engine.history.retention.kept_results import kept_results

        # A request to delete the runs of deleted jobs includes their results.
        erased = {job_id for deletion in retention.deletions for job_id in deletion.jobs}

        def find_job(job_id: JobId) -> Job | None:
            view = node.view
            return view.job(job_id) if job_id in erased else view.current_or_deleted_job(job_id)

        return kept_results(node.history, find_job, retention, now_us)

    def delete_unused_code() -> None:
        from app.features.files import eviction

        eviction.delete_unused_code(node)

    async def check_removal(address: str) -> None:
        from app.features.files.handover import FileHandover

        await node.get(FileHandover).check_removal(address)

    def make_room() -> None:
        for free_space in node.hooks.make_room:
            free_space()

    node.hooks.store_code = store_code
    node.hooks.cluster_files = cluster_files
    node.history.kept_results = kept_results
    node.hooks.fetch_content = fetch_content
    node.hooks.lost_files = lost_files
    node.hooks.removal_checks.append(check_removal)
    node.hooks.make_room.append(delete_unused_code)
    node.dispatch.contents.make_room = make_room
