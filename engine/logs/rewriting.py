"""Changes the files of logs that are no longer being written."""

from __future__ import annotations

import codecs
import os
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from engine.core.files import open_atomically
from engine.logs.frames import END, FRAME_BYTES_MAX, Mark, Stream, encode_frame, encode_text
from engine.logs.reader import LogReader
from engine.logs.store import LogId, LogStore
from engine.model.runs.redaction import Replacer

PART_CHARS: Final = 1 << 20
HELD_BACK_CHARS: Final = 1 << 16
"""The end of a part is searched again with the next, because a match may continue there."""
type Span = tuple[int, int]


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


def find_example(reader: LogReader, replacer: Replacer) -> str:
    """Return the first line of a log that a replacement changes, or "" if there is none."""
    for text, _, spans in _parts(reader, replacer):
        if spans:
            return replacer.example(text) or replacer.replacement
    return ""


def redact_stored_log(store: LogStore, log: LogId, replacer: Replacer) -> None:
    """Replace a text in a log, if this machine has it."""
    reader = store.open(log)
    if reader is None:
        return
    with reader:
        if not find_example(reader, replacer):
            return
    with store.borrow(log) as path, suppress(FileNotFoundError):
        redact_file(path, replacer)


def redact_file(path: Path, replacer: Replacer) -> bool:
    """Replace a text in a log's file, and return whether it was there. Lines keep their numbers."""
    with LogReader(path.open("rb")) as reader:
        if not find_example(reader, replacer):
            return False
        status = path.stat()
        with open_atomically(path, fsync=True, private=True) as file:
            for text, marks, spans in _parts(reader, replacer):
                file.writelines(_frames(_replaced(text, marks, spans, replacer.replacement)))
            file.write(END if reader.is_finished else b"")
    os.utime(path, ns=(status.st_atime_ns, status.st_mtime_ns))
    return True


def _parts(reader: LogReader, replacer: Replacer) -> Iterator[tuple[str, list[Mark], list[Span]]]:
    """Yield a log in parts that no match crosses, with their marks and matches in characters."""
    decoder = codecs.getincrementaldecoder("utf-8")("surrogateescape")
    texts, marks = list[str](), list[Mark]()
    for frame in reader.frames:
        data, start = reader.text(frame), 0
        for mark in reader.marks(frame):
            texts.append(
                decoder.decode(data[start : mark.end], frame.offset + mark.end == reader.size)
            )
            marks.append(mark._replace(end=len(texts[-1]) + (marks[-1].end if marks else 0)))
            start = mark.end
        is_last = frame is reader.frames[-1]
        if marks[-1].end < PART_CHARS + HELD_BACK_CHARS and not is_last:
            continue
        text = "".join(texts)
        cut = len(text) if is_last else len(text) - HELD_BACK_CHARS
        if not is_last:  # a word must not seem to start at the cut
            cut = text.rfind("\n", cut - HELD_BACK_CHARS, cut) + 1 or cut
        spans = [span for span in replacer.find(text) if span[0] < cut]
        cut = max(cut, spans[-1][1]) if spans else cut
        yield text[:cut], [mark._replace(end=min(mark.end, cut)) for mark in marks], spans
        texts = [text[cut:]]
        marks = [mark._replace(end=mark.end - cut) for mark in marks if mark.end > cut]


def _replaced(
    text: str, marks: list[Mark], spans: list[Span], replacement: str
) -> Iterator[tuple[bytes, Mark]]:
    """Yield the new text of each mark. A replacement belongs to the mark in which it starts."""
    position, remaining = 0, deque(spans)
    for mark in marks:
        pieces: list[str] = []
        while remaining and remaining[0][0] < mark.end:
            start, end = remaining.popleft()
            pieces += text[position:start], replacement, "\n" * text.count("\n", start, end)
            position = end
        pieces.append(text[position : mark.end])
        position = max(position, mark.end)
        yield "".join(pieces).encode(errors="surrogateescape"), mark


def _frames(pieces: Iterable[tuple[bytes, Mark]]) -> Iterator[bytes]:
    """Encode marked pieces of text. Replacements can make them too long for one frame."""
    text, marks = bytearray(), list[Mark]()
    for piece, mark in pieces:
        for start in range(0, len(piece), FRAME_BYTES_MAX // 2):
            text += piece[start : start + FRAME_BYTES_MAX // 2]
            marks.append(mark._replace(end=len(text)))
            if len(text) >= FRAME_BYTES_MAX // 2:
                yield encode_frame(bytes(text), marks)
                text, marks = bytearray(), []
    if text:
        yield encode_frame(bytes(text), marks)
