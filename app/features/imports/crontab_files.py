"""Collects the crontabs in a file, a folder or a whole machine for `chronosctl import crontab`."""

from __future__ import annotations

import io
import os
import re
import tarfile
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from app.features.imports.importers.crontab.file_kinds import PERIODIC, SPOOLS
from app.features.imports.importers.crontab.ignored_files import PASSWD
from app.formats.text import STDIN, read_bytes
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem

_FILES: Final = ("etc/crontab", "etc/anacrontab", PASSWD)
_FOLDERS: Final = ("etc/cron.d", *(f"etc/{name}" for name in PERIODIC), *SPOOLS)


@dataclass(slots=True)
class Upload:
    """A crontab, or a tar archive of several.

    Attributes:
        name: the crontab's path, or that of the folder.
        paths: each file's path as the user wrote it, by its name in the upload.
        unreadable: why each file or folder that is not in the upload could not be read.
        subfolders: the folders within the folders, which cron does not read.
    """

    name: str
    data: bytes = b""
    paths: dict[str, str] = field(default_factory=dict)
    unreadable: dict[str, str] = field(default_factory=dict)
    subfolders: list[str] = field(default_factory=list)
    is_file: bool = False


def read_crontabs(path: Path, name: str, *, is_machine: bool) -> Upload:
    """Read one crontab, those in a folder, or those of the machine whose root is `path`.

    Raises:
        InvalidDocument: `path` cannot be read, or is not what the options require.
    """
    if not is_machine and not path.is_dir():
        # A pipe such as <(crontab -l) has a different name each time.
        is_named = path.is_file() and not path.is_relative_to("/dev")
        name = name or (os.path.abspath(path) if is_named else str(STDIN))
        return Upload(
            name, read_bytes(path, limits.IMPORT_SIZE.maximum), {name: str(path)}, is_file=True
        )
    if name:
        raise InvalidDocument([Problem("--name", "applies only to a single file", "leave it out")])
    if is_machine and not (path / "etc").is_dir():
        problem = Problem(str(path), "is not the root directory of a machine", "use --machine /")
        raise InvalidDocument([problem])
    upload, buffer = Upload(os.path.abspath(path)), io.BytesIO()
    root = path if is_machine else Path("/")
    folders = [path / folder for folder in _FOLDERS] if is_machine else [path]
    files = [path / file for file in _FILES if is_machine and os.path.lexists(path / file)]
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for file in [*files, *_files_in(folders, upload)]:
            try:
                _add(archive, file, root)
            except (OSError, InvalidDocument) as error:
                upload.unreadable[str(file)] = _reason(error)
            upload.paths[os.path.abspath(file)] = str(file)
        if is_machine and path / PASSWD not in files:  # this file marks a whole machine
            archive.addfile(tarfile.TarInfo(os.path.abspath(path / PASSWD)))
        has_files = bool(archive.getmembers())
    upload.data = buffer.getvalue() if has_files else b""
    return upload


def _files_in(folders: list[Path], upload: Upload) -> Iterator[Path]:
    for folder in folders:
        try:
            entries = sorted(folder.iterdir())
        except FileNotFoundError:
            continue
        except OSError as error:
            upload.unreadable[str(folder)] = _reason(error)
            continue
        upload.subfolders += [str(p) for p in entries if os.path.isdir(p) and p not in folders]
        yield from (entry for entry in entries if not os.path.isdir(entry))


def _add(archive: tarfile.TarFile, file: Path, root: Path) -> None:
    """Add a file under its absolute path. Of a periodic script, only the mode is needed."""
    target = _link_target(file, root)
    member = tarfile.TarInfo(os.path.abspath(file))
    status = target.stat()
    member.mode, member.uid = status.st_mode & 0o777, status.st_uid
    is_read = target.is_file() and file.parent.name not in PERIODIC
    data = read_bytes(target, limits.IMPORT_SIZE.maximum) if is_read else b""
    if file == root / PASSWD:  # only names and IDs leave the machine
        data = re.sub(rb"(?m)^([^:\n]*):[^:\n]*:([0-9]*).*", rb"\1::\2", data)
    member.size = len(data)
    archive.addfile(member, io.BytesIO(data))


def _link_target(file: Path, root: Path) -> Path:
    """Return the file that a link points to within a machine's root, or else the file itself."""
    if file.is_symlink() and (target := file.readlink()).is_absolute():
        return root / target.relative_to("/")
    return file


def _reason(error: OSError | InvalidDocument) -> str:
    if isinstance(error, InvalidDocument):
        return error.problems[0].reason
    return f"cannot be read: {error.strerror}"
