"""Unpacks an uploaded export, which is either a single file or an archive."""

from __future__ import annotations

import gzip
import io
import posixpath
import tarfile
import zipfile
import zlib
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from app.formats.text import decode
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem

LINK_HINT: Final = "create the archive with tar -chf, which stores the files that links point to"
_GZIP: Final = b"\x1f\x8b"
_ZIP: Final = b"PK\x03\x04"


class ImportFile(NamedTuple):
    """The name and raw content of one uploaded file."""

    name: str
    data: bytes

    @property
    def link(self) -> str:
        """The path that the file points to, if the archive has only a symbolic link to it."""
        return ""

    @property
    def header(self) -> tarfile.TarInfo | None:
        """The file's mode and owner, if it comes from a tar archive."""
        return None

    def text(self, encoding: str = "") -> str:
        """Decode the file, using `encoding` if the content does not indicate one.

        Raises:
            InvalidDocument: the file is not text.
        """
        return decode(self.data, self.name, encoding)


class _TarMember(ImportFile):
    """A file or symbolic link in a tar archive. It is still a pair of name and data."""

    info: tarfile.TarInfo

    @property
    def link(self) -> str:
        return self.info.linkname if self.info.issym() else ""

    @property
    def header(self) -> tarfile.TarInfo:
        return self.info


def unpack_files(data: bytes, name: str) -> list[ImportFile]:
    """Return the files in an uploaded archive, or the upload itself if it is not one.

    Raises:
        InvalidDocument: there are too many files, or they are too large.
    """
    limits.IMPORT_SIZE.check(len(data), name)
    if data.startswith(_GZIP):
        data = _gunzip(data, name)
    if data.startswith(_ZIP) or _is_tar(data):
        read_members = _zip_members if data.startswith(_ZIP) else _tar_members
        return sorted(read_members(data, name))
    return [ImportFile(name, data)]


def files_with_suffix(files: Sequence[ImportFile], *endings: str) -> list[ImportFile]:
    """Return the files with one of these suffixes. A lone file is accepted with any name."""
    return [file for file in files if len(files) == 1 or file.name.endswith(endings)]


def describe_link(target: str) -> str:
    """Return why a symbolic link in an archive cannot be imported."""
    return f"is a symbolic link to {target}, which is not in the archive"


def _is_tar(data: bytes) -> bool:
    return data[257:262] == b"ustar"


def _gunzip(data: bytes, name: str) -> bytes:
    try:
        with gzip.open(io.BytesIO(data)) as file:
            content = file.read(limits.IMPORT_SIZE.maximum + 1)
    except (OSError, EOFError, zlib.error) as error:
        raise _corrupt_archive_error(name, error) from None
    limits.IMPORT_SIZE.check(len(content), name)
    return content


def _zip_members(data: bytes, name: str) -> Iterator[ImportFile]:
    try:
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            members = [member for member in archive.infolist() if not member.is_dir()]
            _check_members(name, [member.file_size for member in members])
            for member in members:
                with archive.open(member) as file:
                    yield ImportFile(member.filename, file.read(member.file_size))
    except (zipfile.BadZipFile, zlib.error, EOFError, NotImplementedError, RuntimeError) as error:
        raise _corrupt_archive_error(name, error) from None


def _tar_members(data: bytes, name: str) -> Iterator[ImportFile]:
    """Yield an archive's files and hard links, and the symbolic links that lead out of it."""
    try:
        with tarfile.open(fileobj=io.BytesIO(data), mode="r:") as archive:
            members = [member for member in archive.getmembers() if not member.isdir()]
            paths = {posixpath.normpath(member.name) for member in archive.getmembers()}
            regular = {member.name: member for member in members if member.isfile()}
            contents = [
                (member.name, regular.get(member.linkname) if member.islnk() else member)
                for member in members
            ]
            _check_members(name, [content.size if content else 0 for _, content in contents])
            for path, content in contents:
                if content is None:
                    raise _corrupt_archive_error(name, f"{path} is a hard link to a missing file")
                if content.isfile() or (content.issym() and _link_target(content) not in paths):
                    file = archive.extractfile(content) if content.isfile() else None
                    member = _TarMember(path.removeprefix("./"), file.read() if file else b"")
                    member.info = content
                    yield member
    except tarfile.TarError as error:
        raise _corrupt_archive_error(name, error) from None


def _link_target(link: tarfile.TarInfo) -> str:
    return posixpath.normpath(posixpath.join(posixpath.dirname(link.name), link.linkname))


def _check_members(name: str, sizes: list[int]) -> None:
    limits.IMPORT_FILES.check(len(sizes), name)
    limits.IMPORT_SIZE.check(sum(sizes), name)


def _corrupt_archive_error(name: str, error: Exception | str) -> InvalidDocument:
    return InvalidDocument(
        [Problem(name, f"is a corrupt archive: {error}", "create the archive again")]
    )
