"""Changes the files of logs that are no longer being written."""

from __future__ import annotations

import os
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from engine.core.files import open_atomically
from engine.logs.frames import END, Frame, Mark, Stream, encode_frame, encode_text
from engine.logs.reader import LogReader
from engine.logs.store import LogId, LogStore
from engine.model.erasure import Eraser


def finish_abandoned(store: LogStore, log: LogId, notice: str) -> None:
    """Close a log whose writer has died, with a notice in place of its end."""
    reader = store.open(log)
    if reader is None:
        return
    with reader:
        if reader.is_finished:
            return
    with store.borrow(log) as path:
        os.truncate(path, reader.frames[-1].end_position if reader.frames else 0)
    text = f"\n[{notice}]\n".encode()
    store.append(log, encode_text(text, store.clock.now_us(), Stream.NOTICE) + END)


def erase_stored_names(store: LogStore, log: LogId, erasers: Sequence[Eraser]) -> None:
    """Replace people's names in a log, if this machine has it."""
    reader = store.open(log)
    if reader is None:
        return
    with reader:
        if not _has_names(reader, erasers):
            return
    with store.borrow(log) as path, suppress(FileNotFoundError):
        erase_names(path, erasers)


def _has_names(reader: LogReader, erasers: Sequence[Eraser]) -> bool:
    names = [eraser.name.encode() for eraser in erasers]
    return any(name in block.text for block in reader.blocks() for name in names)


def erase_names(path: Path, erasers: Sequence[Eraser]) -> bool:
    """Replace people's names in a log's file, and return whether it had any."""
    with LogReader(path.open("rb")) as reader:
        if not _has_names(reader, erasers):
            return False
        status = path.stat()
        with open_atomically(path, fsync=True, private=True) as file:
            for frame in reader.frames:
                file.write(_erased_frame(reader, frame, erasers))
            file.write(END if reader.is_finished else b"")
    os.utime(path, ns=(status.st_atime_ns, status.st_mtime_ns))
    return True


def _erased_frame(reader: LogReader, frame: Frame, erasers: Sequence[Eraser]) -> bytes:
    text, start = reader.text(frame), 0
    erased, marks = bytearray(), list[Mark]()
    for mark in reader.marks(frame):
        part = text[start : mark.end].decode(errors="surrogateescape")
        for eraser in erasers:
            part = eraser.erase(part, "log")
        erased += part.encode(errors="surrogateescape")
        marks.append(mark._replace(end=len(erased)))
        start = mark.end
    return encode_frame(bytes(erased), marks)
