"""A node's data directory as a whole: held by one process at a time, copied, and put back."""

from __future__ import annotations

import contextlib
import fcntl
import hashlib
import io
import json
import os
import shutil
import stat
import tarfile
import tempfile
import zlib
from collections.abc import Iterator
from fnmatch import fnmatch
from pathlib import Path
from typing import Any, Final

import structlog

from engine.core.errors import ChronosError, CorruptData

log = structlog.get_logger(__name__)

LOCK: Final = "lock"
MANIFEST: Final = "manifest.json"
FORMAT: Final = 1
KEYS: Final = "secrets.key"
"""Opens the secrets of the log, and so is in no backup of it."""
ADMIN_PASSWORD: Final = "admin-password"  # noqa: S105  # the name of a file
"""Has what the first administrator logs in with, and so is in no backup either."""
AUDIT_ALARM: Final = "audit-alarm"
"""Holds an alarm about the audit log until the cluster has recorded it."""
STAGING: Final = ".restoring"
"""The folder in which a restore builds the new files."""
REPLACED: Final = ".replaced"
"""Holds the old files while a restore moves the new ones in, so it marks an interrupted restore."""
NOT_REPLACED: Final = (LOCK, KEYS, STAGING, "lost+found")
OWN: Final = (
    LOCK,
    "raft",
    "history.duckdb*",
    "export",
    "tmp",
    "repositories",
    "plugins",
    "copying",
    "drafts",
    "file-triggers",
    "retention.json",
    "captures",
    AUDIT_ALARM,
    "*.log",
    KEYS,
    ADMIN_PASSWORD,
)
"""What a node makes in its data directory, and what those that start it write beside."""
OTHERS: Final = stat.S_IRWXG | stat.S_IRWXO


class DataDirBusy(ChronosError):
    """Another process holds the data directory; stop it first."""


class DataDirRefused(ChronosError):
    """No data can be kept there; name another place, or let the node's user write there."""


class DataDirTaken(ChronosError):
    """There is data where other data should go; name another place, or say that it may go."""


def keep_private() -> None:
    """Have this process, and those that it starts, make files that only their owner reads.

    A node's files hold the secrets of its jobs.
    """
    os.umask(OTHERS)


def close_to_others(data_dir: Path) -> None:
    """Take a node's files from the group and from others, where that is allowed.

    A volume may belong to another user, as Kubernetes mounts them: then that is said, once. Where
    other files lie beside the node's, these and the folder stay as they are.
    """
    refused: list[str] = []
    entries = list(data_dir.iterdir())
    own = [path for path in entries if any(fnmatch(path.name, name) for name in OWN)]
    within = [inner for path in own if path.is_dir() for inner in path.rglob("*")]
    for path in (*([data_dir] if len(own) == len(entries) else []), *own, *within):
        try:
            mode = path.lstat().st_mode
            if mode & OTHERS and not stat.S_ISLNK(mode):
                path.chmod(stat.S_IMODE(mode) & ~OTHERS)
        except FileNotFoundError:
            continue  # merged or renamed meanwhile
        except OSError as error:
            refused.append(f"{path}: {error.strerror}")
    if refused:
        log.warning("others may read the jobs' secrets", files=len(refused), first=refused[0])


@contextlib.contextmanager
def held(data_dir: Path, address: str = "") -> Iterator[None]:
    """Hold a data directory, made if missing, until the block ends or the process does.

    Args:
        data_dir: the directory.
        address: where the node that holds it answers, for `holder`.

    Raises:
        DataDirBusy: a node runs on it, or a backup is being made of it.
        DataDirRefused: it cannot be made, or written in.
    """
    try:
        data_dir.mkdir(mode=0o700, parents=True, exist_ok=True)
        lock = (data_dir / LOCK).open("a")  # closed below
    except OSError as error:
        reason = "is a file" if data_dir.is_file() else f"cannot be written: {error.strerror}"
        raise DataDirRefused(f"cluster.data_dir {data_dir} {reason}") from error
    with lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError as error:
            raise DataDirBusy(f"{data_dir} is in use by another process") from error
        close_to_others(data_dir)
        lock.truncate(0)
        lock.write(address)
        lock.flush()
        yield


def holder(data_dir: Path) -> str | None:
    """Where the node answers that runs on a data directory; None if nobody holds it."""
    try:
        with (data_dir / LOCK).open() as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
            except OSError:
                return lock.read()
    except FileNotFoundError:
        pass
    return None


def back_up(data_dir: Path, archive: Path, version: str) -> int:
    """Write all files of a stopped node into one archive; return how many.

    The archive appears whole or not at all.

    Args:
        data_dir: the directory of a node that does not run.
        archive: the .tar.gz to write; what is there is replaced.
        version: of this program, noted in the archive.

    Raises:
        DataDirBusy: a node runs on the directory.
        DataDirTaken: there is no node's data in it.
    """
    if not (data_dir / "raft").is_dir():
        raise DataDirTaken(f"{data_dir} is not the data directory of a node: it has no raft/")
    partial = archive.with_name(archive.name + ".partial")
    digests: dict[str, str] = {}
    with held(data_dir), partial.open("wb") as file:
        partial.chmod(0o600)  # it holds the jobs' secrets
        with tarfile.open(fileobj=file, mode="w:gz", compresslevel=1) as tar:
            for path in sorted(data_dir.rglob("*")):
                name = str(path.relative_to(data_dir))
                is_left_out = name in (LOCK, KEYS, ADMIN_PASSWORD) or name.startswith(STAGING)
                if path.is_file() and not is_left_out:
                    digests[name] = _digest(path)
                    tar.add(path, name)
            manifest = {"format": FORMAT, "version": version, "files": digests}
            _add_text(tar, MANIFEST, json.dumps(manifest, indent=2))
        file.flush()
        os.fsync(file.fileno())
    partial.replace(archive)
    return len(digests)


def restore(archive: Path, data_dir: Path, *, replace: bool) -> dict[str, Any]:
    """Put an archive's files in place, after every one was checked; return its manifest.

    Args:
        archive: what `back_up` wrote.
        data_dir: where the node will look.
        replace: whether data that is there may go.

    Raises:
        CorruptData: the archive is damaged, incomplete, or none of ours.
        DataDirBusy: a node runs on the directory.
        DataDirTaken: there is data, and `replace` is false.
    """
    with placed(data_dir, replace=replace) as fresh:
        return _extract(archive, fresh)


@contextlib.contextmanager
def placed(data_dir: Path, *, replace: bool) -> Iterator[Path]:
    """A folder to fill, whose files replace those of a data directory if the block succeeds.

    Everything happens inside the directory, because it may be a mount point, and the node's user
    usually cannot write to its parent. The key file stays.

    Raises:
        DataDirBusy: a node runs on the directory.
        DataDirTaken: there is data, and `replace` is false.
    """
    fresh, old = data_dir / STAGING, data_dir / REPLACED
    with held(data_dir):
        existing = [path for path in data_dir.iterdir() if path.name not in NOT_REPLACED]
        if existing and not replace:
            raise DataDirTaken(f"{data_dir} is not empty")
        shutil.rmtree(fresh, ignore_errors=True)
        fresh.mkdir(mode=0o700)
        try:
            yield fresh
            close_to_others(fresh)  # an archive may be of a release that left them open
            if os.geteuid() == 0:
                owner = data_dir.stat()
                for path in (data_dir / LOCK, *fresh.rglob("*")):
                    os.lchown(path, owner.st_uid, owner.st_gid)
            old.mkdir(exist_ok=True)
            trash = Path(tempfile.mkdtemp(dir=old))
            for path in existing:
                if path != old:
                    path.rename(trash / path.name)
            for path in list(fresh.iterdir()):
                if path.name not in NOT_REPLACED:
                    path.rename(data_dir / path.name)
            old.rename(fresh / REPLACED)
        finally:
            shutil.rmtree(fresh, ignore_errors=True)


def check_restore_finished(data_dir: Path) -> None:
    """Refuse a directory that may hold a mix of old and restored files.

    Raises:
        CorruptData: a restore was interrupted while it moved the files.
    """
    if (data_dir / REPLACED).exists():
        raise CorruptData(f"a restore of {data_dir} was interrupted: run it again with --replace")


def unpack(archive: Path, folder: Path) -> None:
    """Write the files of a `.tar.gz` archive below a folder, as regular files.

    `TarFile.extractall` is safe only with a filter, which Python before 3.11.4 (Debian 12) lacks.

    Raises:
        ValueError: a name in the archive points outside the folder.
    """
    with tarfile.open(archive, "r:gz") as tar:
        for member in tar:
            name = Path(member.name)
            if name.is_absolute() or ".." in name.parts:
                raise ValueError(f"{member.name!r} points outside the archive")
            if (source := tar.extractfile(member)) is None:
                continue
            path = folder / name
            path.parent.mkdir(parents=True, exist_ok=True)
            with source, path.open("wb") as file:
                shutil.copyfileobj(source, file)
            path.chmod(member.mode & 0o755 | 0o600)
            os.utime(path, (member.mtime, member.mtime))


def _extract(archive: Path, folder: Path) -> dict[str, Any]:
    if not archive.is_file():
        raise CorruptData(f"there is no file {archive}")
    try:
        unpack(archive, folder)
        manifest: dict[str, Any] = json.loads((folder / MANIFEST).read_text(encoding="utf-8"))
        files = dict(manifest["files"])
    except (tarfile.TarError, zlib.error, EOFError, OSError, ValueError, KeyError) as error:
        raise CorruptData(f"{archive} is not a whole backup: {error}") from error
    if manifest.get("format") != FORMAT:
        raise CorruptData(
            f"{archive} has format {manifest.get('format')}, this build knows {FORMAT}"
        )
    for name, digest in files.items():
        if not (folder / name).is_file() or _digest(folder / name) != digest:
            raise CorruptData(f"{archive}: {name} is not as it was written")
    (folder / MANIFEST).unlink()
    return manifest


def _digest(path: Path) -> str:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def _add_text(tar: tarfile.TarFile, name: str, text: str) -> None:
    data = text.encode()
    info = tarfile.TarInfo(name)
    info.size = len(data)
    tar.addfile(info, io.BytesIO(data))
