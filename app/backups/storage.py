"""Where a backup lies: a bucket that speaks S3, or a folder."""

from __future__ import annotations

import os
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from hashlib import sha256
from pathlib import Path, PurePosixPath
from typing import Any, Final

from pyarrow import fs

from app.backups.asked import Place
from engine.core.errors import ChronosError

PIECE_BYTES: Final = 8 << 20
CONNECT_S: Final = 10
REQUEST_S: Final = 60


class PlaceFault(ChronosError):
    """The storage refuses, or does not answer."""


class Storage:
    """The files of a place, by names with slashes.

    Args:
        place: which.
        spare: a folder of this machine for copies.
    """

    def __init__(self, place: Place, spare: Path):
        self._place = place
        self._spare = spare
        self._fs = _bucket(place, spare) if place.is_bucket else fs.LocalFileSystem()

    def _at(self, name: str) -> str:
        return str(PurePosixPath(self._place.path, name))

    def files(self, folder: str = "") -> list[tuple[str, int]]:
        """All names with their sizes, or those in a folder; none where nothing is there yet."""
        with _told():
            wanted = fs.FileSelector(self._at(folder), recursive=True, allow_not_found=True)
            found = self._fs.get_file_info(wanted)
        root = self._place.path
        return [
            (str(PurePosixPath(one.path).relative_to(root)), one.size)
            for one in found
            if one.is_file
        ]

    def put(self, source: Path, name: str) -> None:
        """Copy a file there, whole or not at all."""
        with _told():
            if self._place.is_bucket:
                with source.open("rb") as file, self._fs.open_output_stream(self._at(name)) as out:
                    shutil.copyfileobj(file, out, PIECE_BYTES)
                return
            target = Path(self._at(name))
            target.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            part = target.with_name(f".{target.name}.part")
            with source.open("rb") as file, part.open("wb") as copy:
                shutil.copyfileobj(file, copy, PIECE_BYTES)
                copy.flush()
                os.fsync(copy.fileno())
            part.replace(target)

    @contextmanager
    def local(self, name: str) -> Iterator[Path]:
        """A copy on this disk of a file there, as long as it is needed."""
        with tempfile.TemporaryDirectory(dir=self._spare) as folder:
            copy = Path(folder) / "copy"
            self.get(name, copy)
            yield copy

    def get(self, name: str, copy: Path) -> None:
        """Copy a file from there."""
        with (
            _told(),
            self._fs.open_input_stream(self._at(name)) as file,
            copy.open("wb") as out,
        ):
            shutil.copyfileobj(file, out, PIECE_BYTES)

    def discard(self, name: str) -> None:
        """Delete a file."""
        with _told():
            self._fs.delete_file(self._at(name))

    def remove(self, folder: str) -> None:
        """Delete a folder with all that is in it."""
        with _told():
            self._fs.delete_dir(self._at(folder))


@contextmanager
def _told() -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise PlaceFault(str(error).partition(" Detail:")[0]) from error


def _bucket(place: Place, spare: Path) -> Any:
    how: dict[str, Any] = {"connect_timeout": CONNECT_S, "request_timeout": REQUEST_S}
    if place.key:
        how |= {"access_key": place.key, "secret_key": place.secret}
    if place.endpoint:
        scheme, _, host = place.endpoint.rstrip("/").rpartition("://")
        how |= {"endpoint_override": host, "scheme": scheme or "https"}
    if place.region:
        how["region"] = place.region
    if place.ca:
        # Named by its content, because places with different authorities share the folder.
        bundle = spare / f"ca-{sha256(place.ca.encode()).hexdigest()[:16]}.pem"
        if not bundle.exists() or bundle.read_text() != place.ca:
            bundle.write_text(place.ca)
        how["tls_ca_file_path"] = str(bundle)
    return fs.S3FileSystem(**how)
