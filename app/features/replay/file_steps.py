"""Describes the files that a run left, and the frames in which it failed, as recorded steps."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

import msgspec

from app.api.problems import Refusal
from app.features.files.api import file_document, files_of_run
from app.features.files.stacks import read_stack
from engine.core.english import counted, file_size
from engine.core.errors import NotReady
from engine.history.queries.run_files import RunFile
from engine.model.runs.report import StoredFile
from engine.model.runs.stack import STACK_FILE, Stack, is_hidden

if TYPE_CHECKING:
    from app.node.services import Services

FILES_PER_STEP_MAX: Final = 20
STACKS_MAX: Final = 10

Row = dict[str, Any]
"""A recorded step without its time."""


class FileSteps:
    """The files and stacks of a run, by the folder of the workflow step that left them."""

    def __init__(self, files: Sequence[RunFile], stacks: Mapping[str, Stack]):
        self._stacks = stacks
        self._files = defaultdict[str, list[RunFile]](list)
        for found in files:
            if not is_hidden(found.file.name):
                self._files[_folder(found)].append(found)

    @classmethod
    async def load(cls, services: Services, execution_id: str) -> FileSteps:
        files, stacks = await files_of_run(services, execution_id), {}
        for found in [each for each in files if each.file.name == STACK_FILE][:STACKS_MAX]:
            with suppress(Refusal, NotReady):  # the log still has the traceback
                stacks[_folder(found)] = await read_stack(services, found.execution_id)
        return cls(files, stacks)

    def take(self, folder: str, *, has_failed: bool) -> Iterator[Row]:
        """Yield the files of a step, and the frames of its failure. A plain job's folder is ""."""
        files = self._files.pop(folder, [])
        for number, found in enumerate(files[:FILES_PER_STEP_MAX], 1):
            summary = _summary(found.file)
            if number == FILES_PER_STEP_MAX < len(files):
                summary += f", and {counted(len(files) - number, 'more file')}"
            detail = {"name": found.file.name, "summary": summary, "file": file_document(found)}
            yield {"kind": "file", "detail": detail}
        if has_failed and folder in self._stacks:
            yield from _frame_rows(self._stacks[folder])

    def take_reused(self, steps_that_ran: set[str]) -> Iterator[Row]:
        """Yield the files of the steps that a repair took over from an earlier run."""
        for folder in [*self._files]:
            if folder.partition("/")[0] not in steps_that_ran:
                for row in self.take(folder, has_failed=False):
                    row["detail"]["summary"] += f", reused from {folder}"
                    yield row


def _folder(found: RunFile) -> str:
    return found.path.removesuffix(found.file.name).rstrip("/")


def _summary(file: StoredFile) -> str:
    if file.problem:
        return "not stored"
    return counted(file.table.rows, "row") if file.table else file_size(file.size_bytes)


def _frame_rows(stack: Stack) -> Iterator[Row]:
    """Yield the frames in the order of a traceback. The last one has the uncaught `error`."""
    for exception in reversed(stack.exceptions):
        text = ": ".join(filter(None, (exception.type, exception.message)))
        for frame in exception.frames:
            detail = msgspec.json.decode(msgspec.json.encode(frame)) | {"exception": text}
            if exception is stack.exceptions[0] and frame is exception.frames[-1]:
                detail["error"] = text
            yield {"kind": "frame", "detail": detail}
