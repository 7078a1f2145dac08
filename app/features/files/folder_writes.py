"""Deletes files from a job's working folder."""

from __future__ import annotations

from collections.abc import Collection

from app.features.files.node_files import NodeFiles
from app.features.files.working_folders import WorkingFolders
from app.node.context import NodeContext
from app.writes.gate import Gate
from engine.core.ids import JobId
from engine.model.runs.working_folder import Commits, MergedCommits
from engine.state.messages.working_folders import ClearWorkingFolder


class FolderWrites:
    """Write operations on working folders."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer

    async def clear(
        self, job_id: JobId, rest: MergedCommits | None, *, actor: str, request_id: str
    ) -> None:
        """Delete all files but those of `rest`, and the retained changes of failed runs."""
        await self._proposer.propose(ClearWorkingFolder(id=job_id, rest=rest), actor, request_id)


async def store_without(
    node: NodeContext, job_id: JobId, commits: Commits, names: Collection[str]
) -> MergedCommits:
    """Put a state of a job's folder that lacks some files on a majority of the nodes."""
    folders = node.get(WorkingFolders)
    rest = await folders.merged_without(job_id, commits, names, always_repacks=True)
    await node.get(NodeFiles).secure(dict.fromkeys(await folders.content(job_id, [rest.layer])))
    return rest
