"""Unpacks an uploaded export, which is either a single file or an archive."""

from __future__ import annotations

import gzip
import io
import tarfile
import zipfile
import zlib
from collections.abc import Iterator, Sequence
from typing import Any, Final, NamedTuple

from app.formats.document import parse
from app.formats.text import decode, format_size_limit
from engine.core.errors import InvalidDocument, Problem

BYTES_MAX: Final = 8 << 20
"""Maximum total size of an import's files, about 1,500 CronJobs as kubectl exports them."""
FILES_MAX: Final = 20_000
_GZIP: Final = b"\x1f\x8b"
_ZIP: Final = b"PK\x03\x04"


class ImportFile(NamedTuple):
    """The name and raw content of one uploaded file."""

    name: str
    data: bytes

    def text(self, encoding: str = "") -> str:
        """Decode the file, using `encoding` if the content does not indicate one.

        Raises:
            InvalidDocument: the file is not text.
        """
        return decode(self.data, self.name, encoding)


def unpack_files(data: bytes, name: str) -> list[ImportFile]:
    """Return the files in an uploaded archive, or the upload itself if it is not one.

    Raises:
        InvalidDocument: there are too many files, or they are too large.
    """
    _check_size(len(data), name)
    if data.startswith(_GZIP):
        data = _gunzip(data, name)
    if data.startswith(_ZIP) or _is_tar(data):
        members = _zip_members(data, name) if data.startswith(_ZIP) else _tar_members(data, name)
        return [ImportFile(path, inner) for path, inner in sorted(members)]
    return [ImportFile(name, data)]


def files_with_suffix(files: Sequence[ImportFile], *endings: str) -> list[ImportFile]:
    """Return the files with one of these suffixes. A lone file is accepted with any name."""
    return [file for file in files if len(files) == 1 or file.name.endswith(endings)]


def documents_of(files: Sequence[ImportFile], encoding: str) -> Iterator[Any]:
    """Yield the YAML or JSON documents in the files, in order, flattening top-level lists.

    In an archive, files with other extensions are skipped.

    Raises:
        InvalidDocument: a file is neither valid YAML nor valid JSON.
    """
    for file in files_with_suffix(files, ".yaml", ".yml", ".json"):
        for document in parse(file.text(encoding), file.name, allow_ambiguous=True):
            yield from document if isinstance(document, list) else [document]


def _check_size(length: int, name: str) -> None:
    if length > BYTES_MAX:
        hint = "import it in parts; jobs that were already imported are recognized"
        raise InvalidDocument(
            [Problem(name, f"is longer than {format_size_limit(BYTES_MAX)}", hint)]
        )


def _is_tar(data: bytes) -> bool:
    return data[257:262] == b"ustar"


def _gunzip(data: bytes, name: str) -> bytes:
    try:
        with gzip.open(io.BytesIO(data)) as file:
            content = file.read(BYTES_MAX + 1)
    except (OSError, EOFError, zlib.error) as error:
        raise _corrupt_archive_error(name, error) from None
    _check_size(len(content), name)
    return content


def _zip_members(data: bytes, name: str) -> Iterator[tuple[str, bytes]]:
    try:
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            members = [member for member in archive.infolist() if not member.is_dir()]
            _check_members(name, [member.file_size for member in members])
            for member in members:
                with archive.open(member) as file:
                    yield member.filename, file.read(member.file_size)
    except (zipfile.BadZipFile, zlib.error, EOFError, NotImplementedError, RuntimeError) as error:
        raise _corrupt_archive_error(name, error) from None


def _tar_members(data: bytes, name: str) -> Iterator[tuple[str, bytes]]:
    try:
        with tarfile.open(fileobj=io.BytesIO(data), mode="r:") as archive:
            members = [member for member in archive.getmembers() if member.isfile()]
            _check_members(name, [member.size for member in members])
            for member in members:
                file = archive.extractfile(member)
                assert file is not None  # only regular files were selected
                yield member.name.removeprefix("./"), file.read()
    except tarfile.TarError as error:
        raise _corrupt_archive_error(name, error) from None


def _check_members(name: str, sizes: list[int]) -> None:
    if len(sizes) > FILES_MAX:
        reason = f"has {len(sizes)} files, but at most {FILES_MAX} are allowed"
        raise InvalidDocument([Problem(name, reason, "split it into smaller files")])
    _check_size(sum(sizes), name)


def _corrupt_archive_error(name: str, error: Exception) -> InvalidDocument:
    return InvalidDocument(
        [Problem(name, f"is a corrupt archive: {error}", "create the archive again")]
    )
