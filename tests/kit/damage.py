"""Functions that corrupt a file as a bad disk would."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path


def flip_bytes(path: Path) -> None:
    data = bytearray(path.read_bytes())
    for offset in range(len(data) // 4, len(data), max(1, len(data) // 8)):
        data[offset] ^= 0x5A
    path.write_bytes(data)


def truncate_to_half(path: Path) -> None:
    with path.open("r+b") as file:
        file.truncate(path.stat().st_size // 2)


def truncate_to_zero(path: Path) -> None:
    path.write_bytes(b"")


CORRUPTIONS: dict[str, Callable[[Path], None]] = {
    "flipped": flip_bytes,
    "halved": truncate_to_half,
    "emptied": truncate_to_zero,
    "deleted": Path.unlink,
}
