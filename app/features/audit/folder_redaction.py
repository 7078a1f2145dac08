"""Removes a redacted text from the working folders of jobs.

A result can be made again, but a folder may have the only copy of a database. So only logs
and the folder's former states are deleted, and the other files are left to their owner.
"""

from __future__ import annotations

import asyncio
import tempfile
from collections.abc import Collection, Mapping
from contextlib import closing
from pathlib import Path
from typing import Final

from app.features.audit.chosen_runs import ChosenJob
from app.features.audit.schemas import RedactedFolderFile
from app.features.files.folder_writes import FolderWrites, store_without
from app.features.files.working_folders import WorkingFolders
from app.features.logs.redacted_files import FileVerdict, judge_file
from app.node.context import NodeContext
from app.writes.refused import Refused
from engine.core.errors import ChronosError
from engine.core.ids import JobId, new_request_id
from engine.files.folder_contents import is_log
from engine.files.folder_layers import Entry, Kind, Layer, content_of
from engine.files.unpacking.unpacker import Unpacker
from engine.model.runs.redaction import Replacer
from engine.model.runs.working_folder import Commits

MAY_BE_DATA: Final = "it may be the only copy of some data"
HELD: Final = "the job has runs under a legal hold"


class FolderRedaction:
    """One request's search of working folders."""

    def __init__(self, node: NodeContext, replacer: Replacer, actor: str, *, is_preview: bool):
        self._node, self._replacer, self._actor = node, replacer, actor
        self._is_preview = is_preview
        self._folders = node.get(WorkingFolders)
        self._verdicts: dict[str, FileVerdict] = {}
        """By the hash of a file, because most files are in several of a folder's layers."""

    async def redact(self, jobs: Mapping[JobId, ChosenJob]) -> list[RedactedFolderFile]:
        """Delete what can be deleted, and return every file that has the text or may have it."""
        files = []
        for job_id, layers in self._node.view.retained_layers().items():
            if job := jobs.get(job_id):
                try:
                    files += await self._redact_folder(job_id, job, layers)
                except (ChronosError, OSError) as error:  # the other folders are still redacted
                    files.append(self._listed(job, "", str(error), MAY_BE_DATA))
        return files

    def _listed(
        self, job: ChosenJob, name: str, problem: str, kept_because: str
    ) -> RedactedFolderFile:
        return {
            "job": job.name,
            "name": self._replacer.replace(name),
            "unsearchable_because": problem,
            "kept_because": kept_because,
        }

    async def _redact_folder(
        self, job_id: JobId, job: ChosenJob, layers: Collection[str]
    ) -> list[RedactedFolderFile]:
        commits = self._node.view.folder_commits(job_id)
        entries = await self._folders.state(job_id, commits)
        current = await self._search(job_id, entries)
        former: dict[str, FileVerdict] = {}  # of earlier runs, and of failed ones
        for layer in layers:
            former |= await self._search(job_id, await self._folders.layer(job_id, layer))

        data = {name for name in current if not is_log(name)}
        found = former | current
        obstacle = HELD if job.is_held else ""
        if found.keys() - data and not obstacle and not self._is_preview:
            obstacle = await self._delete(job_id, commits, current.keys() - data)

        return [
            self._listed(job, name, verdict.problem, MAY_BE_DATA if name in data else obstacle)
            for name, verdict in sorted(found.items())
        ]

    async def _delete(self, job_id: JobId, commits: Commits, names: Collection[str]) -> str:
        """Delete some files and all former states. Return why that was refused, or ""."""
        node = self._node
        rest = await store_without(node, job_id, commits, names)
        writes = node.gate.writer(FolderWrites)
        try:
            await writes.clear(job_id, rest, actor=self._actor, request_id=new_request_id())
        except Refused as refusal:
            return refusal.message
        return ""

    async def _search(self, job_id: JobId, entries: Layer) -> dict[str, FileVerdict]:
        """Return the files that have the text, also in their path, or cannot be searched."""
        files = {name: entry for name, entry in entries.items() if entry.size}
        paths = await self._folders.paths(job_id, content_of(files))
        await asyncio.to_thread(self._judge_all, files.values(), paths)
        verdicts = {name: self._verdicts[entry.digest] for name, entry in files.items()}
        for name, entry in entries.items():
            if entry.kind is not Kind.DELETED and self._replacer.find(f"{name}\n{entry.target}"):
                verdicts[name] = FileVerdict(is_deleted=True)
        return {name: verdict for name, verdict in verdicts.items() if verdict.is_deleted}

    def _judge_all(self, entries: Collection[Entry], paths: Mapping[str, Path]) -> None:
        with closing(Unpacker()) as unpacker, tempfile.NamedTemporaryFile() as scratch:
            for entry in entries:
                if entry.digest in self._verdicts:
                    continue
                # A format is recognized by the first bytes of a file of its own.
                if entry.pack:
                    path = Path(scratch.name)
                    with path.open("wb") as file:
                        file.writelines(entry.chunks(paths))
                else:
                    path = paths[entry.digest]
                self._verdicts[entry.digest] = judge_file(path, self._replacer, unpacker)
