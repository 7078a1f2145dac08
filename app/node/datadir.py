"""Locks, backs up and restores a node's data directory."""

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
from collections.abc import Callable, Collection, Iterator
from fnmatch import fnmatch
from pathlib import Path
from typing import Any, Final

import structlog

from app.config import generated
from app.config.data_home import MOVED_FROM, MOVED_NOTE, former_path
from engine.core.errors import ChronosError, CorruptData
from engine.core.files import open_atomically, sha256_of
from engine.logs.store import FOLDER as RUN_LOGS
from engine.raft.membership import StoredMembership, read_membership, write_membership

log = structlog.get_logger(__name__)

LOCK: Final = "lock"
MANIFEST: Final = "manifest.json"
FORMAT: Final = 1
KEYS: Final = "secrets.key"
"""File with the key that decrypts the secrets in the Raft log. Backups have it encrypted."""
SEALED_KEYS: Final = f"{KEYS}.sealed"
"""That file in an archive, encrypted for the recovery key."""
JOIN_FOR_SETTINGS: Final = (
    "run chronos token on another node, and then chronos join TOKEN with this data directory"
)
ADMIN_PASSWORD: Final = "admin-password"  # a file name
"""File with the first administrator's password. Backups leave it out."""
AUDIT_ALARM: Final = "audit-alarm"
"""File that holds an audit log alarm until the cluster has recorded it."""
LATER_RUNS: Final = "later-runs.csv"
"""File in which a restore lists the runs that followed its restore point."""
STAGING: Final = ".restoring"
"""The folder in which a restore builds the new files."""
REPLACED: Final = ".replaced"
"""Folder that holds the old files while a restore moves the new ones in.

If it exists afterwards, the restore was interrupted.
"""
PREVIOUS: Final = "previous"
"""Folder with the data that a node had before it joined a cluster again."""
FROM_ARCHIVE: Final = "raft/from-archive"
"""File that exists while a node's data is nothing but the contents of a backup archive."""
RUN_FILES: Final = "run-files"
WORKING_FOLDERS: Final = "working-folders"
RUN_RESULTS: Final = (RUN_LOGS, RUN_FILES, "run-work")
"""The large folders of runs' logs, files and working directories. Backups have only the files."""
GIT_IGNORE: Final = ".gitignore"
NOT_REPLACED: Final = (
    GIT_IGNORE,
    MOVED_FROM,
    LOCK,
    KEYS,
    STAGING,
    PREVIOUS,
    *RUN_RESULTS,
    generated.FOLDER,
    ".config",
    "lost+found",
)
"""The machine's own files. `.config` exists if the directory is a service user's home."""
NODE_FILE_PATTERNS: Final = (
    LOCK,
    "raft",
    "history.duckdb*",
    "export",
    "export-manifest",
    "has-manifests",
    "tmp",
    "repositories",
    "plugins",
    "copying",
    "drafts",
    "file-triggers",
    "retention.json",
    "captures",
    "ended.jsonl",
    "nodes.txt",
    "depots.json",
    "moving",
    "search",
    *RUN_RESULTS,
    PREVIOUS,
    generated.FOLDER,
    AUDIT_ALARM,
    LATER_RUNS,
    "*.log",
    KEYS,
    ADMIN_PASSWORD,
)
"""Patterns of the files that a node or worker, or its launcher, creates in the data directory."""
OWN_FILE_PATTERNS: Final = (
    *NODE_FILE_PATTERNS,
    *(GIT_IGNORE, MOVED_FROM, STAGING, REPLACED),
    *("code", WORKING_FOLDERS, "commands.lock", "left-commands", "boot-id", "adoption.json"),
)
"""Those patterns, and the ones of the files that stay when the machine joins another cluster."""
_GIT_IGNORE_HEADING: Final = "# The data of Chronos, which includes keys and secrets.\n"
GROUP_AND_OTHER_BITS: Final = stat.S_IRWXG | stat.S_IRWXO


class DataDirBusy(ChronosError):
    """Raised when another process has locked the data directory. Stop that process first."""


class DataDirUnwritable(ChronosError):
    """Raised when the data directory is not writable. Choose another or fix its permissions."""


class DataDirTaken(ChronosError):
    """Raised when the destination already has data. Choose another or allow replacing it."""


def set_private_umask() -> None:
    """Set the umask so that this process and its children create owner-only files.

    A node's files contain the secrets of its jobs.
    """
    os.umask(GROUP_AND_OTHER_BITS)


def _is_own(path: Path) -> bool:
    return any(fnmatch(path.name, pattern) for pattern in OWN_FILE_PATTERNS)


def hide_from_git(data_dir: Path) -> None:
    """Have Git ignore a data directory, or only Chronos's files if it also has others."""
    ignore_file = data_dir / GIT_IGNORE
    with contextlib.suppress(OSError):  # a node can start on a full disk
        rules = ignore_file.read_text("utf-8", "replace") if ignore_file.exists() else ""
        if _GIT_IGNORE_HEADING in rules:
            return
        is_shared = rules or not all(map(_is_own, data_dir.iterdir()))
        own = [f"/{pattern}" for pattern in OWN_FILE_PATTERNS if pattern != GIT_IGNORE]
        with ignore_file.open("a", encoding="utf-8") as file:
            file.write("\n" + _GIT_IGNORE_HEADING + "\n".join(own if is_shared else ["*"]) + "\n")


def restrict_permissions(data_dir: Path) -> None:
    """Remove group and other permissions from a node's files, where that is permitted.

    A volume may belong to another user, as in Kubernetes. In that case one warning is logged. If
    the directory also contains unrelated files, those files and the directory itself are left
    unchanged.
    """
    refused: list[str] = []
    entries = list(data_dir.iterdir())
    node_files = [path for path in entries if _is_own(path)]
    within = [
        inner
        for path in node_files
        if path.is_dir() and path.name not in (*RUN_RESULTS, "code", WORKING_FOLDERS)
        for inner in path.rglob("*")
    ]
    for path in (*([data_dir] if len(node_files) == len(entries) else []), *node_files, *within):
        try:
            mode = path.lstat().st_mode
            if mode & GROUP_AND_OTHER_BITS and not stat.S_ISLNK(mode):
                path.chmod(stat.S_IMODE(mode) & ~GROUP_AND_OTHER_BITS)
        except FileNotFoundError:
            continue  # merged or renamed in the meantime
        except OSError as error:
            refused.append(f"{path}: {error.strerror}")
    if refused:
        log.warning(
            "cannot restrict file permissions; other users may read job secrets",
            files=len(refused),
            first=refused[0],
        )


@contextlib.contextmanager
def lock_data_dir(data_dir: Path, address: str = "") -> Iterator[None]:
    """Lock a data directory, creating it if necessary, until the block or process ends.

    Args:
        data_dir: the directory.
        address: the address of the node that takes the lock, which `running_node_address` reports.

    Raises:
        DataDirBusy: a node is running on the directory, or it is being backed up.
        DataDirUnwritable: the directory cannot be created or written to.
    """
    try:
        data_dir.mkdir(mode=0o700, parents=True, exist_ok=True)
        lock = (data_dir / LOCK).open("a")  # closed below
    except OSError as error:
        reason = _describe_file(data_dir) or f"cannot be written: {error.strerror}"
        raise DataDirUnwritable(f"cluster.data_dir {data_dir} {reason}") from error
    with lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError as error:
            raise DataDirBusy(
                f"the data directory {data_dir} is in use by another process"
            ) from error
        hide_from_git(data_dir)
        restrict_permissions(data_dir)
        # Writing in place needs no new block, so a node can still start on a full disk.
        with contextlib.suppress(OSError), (data_dir / LOCK).open("r+b", buffering=0) as file:
            file.truncate(file.write(address.encode()))
        yield


def _describe_file(path: Path) -> str:
    """Return what is wrong with a data directory that is a file, or "" if it is none."""
    with contextlib.suppress(OSError), path.open(errors="replace") as file:
        note = file.readline(4096).strip()
        if note.startswith(MOVED_NOTE):
            return f"has moved to {note.removeprefix(MOVED_NOTE)}, which is the default"
        return "is a file"
    return ""


def default_backup_folders(data_dir: Path) -> tuple[Path, ...]:
    """Return the folder beside a data directory in which an embedded node may store backups.

    If the directory was moved, its backups may still name the folder beside its former path.
    """
    folders = [Path(f"{data_dir.resolve()}-backups")]
    if (former := former_path(data_dir)) and Path(f"{former}-backups").is_dir():
        folders.append(Path(f"{former}-backups"))
    return tuple(folders)


def running_node_address(data_dir: Path) -> str | None:
    """Return the address of the node that has locked a data directory, or None if unlocked."""
    try:
        with (data_dir / LOCK).open() as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
            except OSError:
                return lock.read()
    except FileNotFoundError, NotADirectoryError:
        pass
    return None


def back_up(data_dir: Path, archive: Path, version: str, sealed_keys: bytes = b"") -> int:
    """Write all files of a stopped node to one archive, and return the number of files.

    The archive is created atomically.

    Args:
        data_dir: the data directory of a node that is not running.
        archive: the .tar.gz file to write. An existing file is replaced.
        version: the version of this program, which is recorded in the archive.
        sealed_keys: the file `secrets.key`, encrypted for a recovery key.

    Raises:
        DataDirBusy: a node is running on the directory.
        DataDirTaken: the directory does not contain a node's data.
    """
    if not (data_dir / "raft").is_dir():
        raise DataDirTaken(
            f"{data_dir} is not the data directory of a node: it has no raft/ subdirectory"
        )
    partial = archive.with_name(archive.name + ".partial")
    digests: dict[str, str] = {}
    with (
        lock_data_dir(data_dir),
        # The archive is private because it contains job secrets.
        open_atomically(archive, temporary=partial, fsync=True, private=True) as file,
        tarfile.open(fileobj=file, mode="w:gz", compresslevel=1, dereference=True) as tar,
    ):
        included = [
            top for top in data_dir.iterdir() if top.name not in (*NOT_REPLACED, ADMIN_PASSWORD)
        ]
        included.append(data_dir / RUN_FILES / "stored")
        for path in sorted(path for top in included for path in (top, *top.rglob("*"))):
            name = str(path.relative_to(data_dir))
            if path.is_file():
                digests[name] = sha256_of(path)
                tar.add(path, name)
        if sealed_keys:
            digests[SEALED_KEYS] = hashlib.sha256(sealed_keys).hexdigest()
            _add_bytes(tar, SEALED_KEYS, sealed_keys)
        manifest = {"format": FORMAT, "version": version, "files": digests}
        _add_bytes(tar, MANIFEST, json.dumps(manifest, indent=2).encode())
    return len(digests)


def restore(
    archive: Path,
    data_dir: Path,
    *,
    replace: bool,
    restore_keys: Callable[[Path, list[bytes]], None] = lambda _folder, _sealed: None,
) -> dict[str, Any]:
    """Verify a backup archive, restore its files as a new cluster, and return its manifest.

    Args:
        archive: an archive that `back_up` wrote.
        data_dir: the node's data directory.
        replace: whether existing data may be replaced.
        restore_keys: writes `secrets.key` into the restored folder, given its encrypted copies.

    Raises:
        CorruptData: the archive is damaged, incomplete or not a Chronos backup.
        DataDirBusy: a node is running on the directory.
        DataDirTaken: the directory contains data, and `replace` is false.
    """
    with replacing_data_dir(data_dir, replace=replace) as fresh:
        manifest = _extract(archive, fresh)
        sealed = fresh / SEALED_KEYS
        restore_keys(fresh, [sealed.read_bytes()] if sealed.exists() else [])
        sealed.unlink(missing_ok=True)
        original = read_membership(fresh / "raft").membership
        write_membership(fresh / "raft", StoredMembership(original.successor()))
        (fresh / FROM_ARCHIVE).touch()
    return manifest


@contextlib.contextmanager
def replacing_data_dir(data_dir: Path, *, replace: bool) -> Iterator[Path]:
    """Yield a staging folder whose files replace a data directory's if the block succeeds.

    Everything happens inside the directory, because it may be a mount point, and the node's user
    usually cannot write to its parent. The generated files and the results are kept, and so is
    the key file unless the staging folder has one.

    Raises:
        DataDirBusy: a node is running on the directory.
        DataDirTaken: the directory contains data, and `replace` is false.
    """
    fresh, old = data_dir / STAGING, data_dir / REPLACED
    with lock_data_dir(data_dir):
        existing = [path for path in data_dir.iterdir() if path.name not in NOT_REPLACED]
        if existing and not replace:
            raise DataDirTaken(f"the data directory {data_dir} is not empty")
        shutil.rmtree(fresh, ignore_errors=True)
        fresh.mkdir(mode=0o700)
        try:
            yield fresh
            restrict_permissions(fresh)  # archives from older releases may have looser permissions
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
                if path.name == RUN_FILES:
                    _merge_into(path, data_dir / RUN_FILES)
                elif path.name == KEYS or path.name not in NOT_REPLACED:
                    path.rename(data_dir / path.name)
            old.rename(fresh / REPLACED)
        finally:
            shutil.rmtree(fresh, ignore_errors=True)


def _merge_into(source: Path, target: Path) -> None:
    """Move a file or folder to a path, and keep the other files that a folder there has."""
    if source.is_dir() and target.is_dir():
        for path in [*source.iterdir()]:
            _merge_into(path, target / path.name)
    else:
        source.rename(target)


def set_aside(data_dir: Path, *, keep: Collection[str] = ()) -> Path:
    """Move a stopped node's files, except `keep` and runs' results, to a subfolder; return it."""
    (data_dir / PREVIOUS).mkdir(mode=0o700, exist_ok=True)
    folder = Path(tempfile.mkdtemp(prefix="data-", dir=data_dir / PREVIOUS))
    patterns = set(NODE_FILE_PATTERNS) - {LOCK, PREVIOUS, *RUN_RESULTS, "*.log", *keep}
    # The log goes last, so that a node cannot start as empty after an interruption.
    for pattern in sorted(patterns, key=lambda name: name == "raft"):
        for path in data_dir.glob(pattern):
            path.rename(folder / path.name)
    return folder


def check_restore_finished(data_dir: Path) -> None:
    """Refuse a directory that may hold a mix of old and restored files.

    Raises:
        CorruptData: a restore was interrupted while it moved the files.
    """
    if (data_dir / REPLACED).exists():
        raise CorruptData(f"a restore of {data_dir} was interrupted: run it again with --replace")


def unpack(archive: Path, folder: Path) -> None:
    """Extract a `.tar.gz` archive, refusing special files and paths that leave the folder."""
    with tarfile.open(archive, "r:gz") as tar:
        tar.extractall(folder, filter="data")


def _extract(archive: Path, folder: Path) -> dict[str, Any]:
    if not archive.is_file():
        raise CorruptData(f"the backup file {archive} does not exist")
    try:
        unpack(archive, folder)
        manifest: dict[str, Any] = json.loads((folder / MANIFEST).read_text(encoding="utf-8"))
        files = dict(manifest["files"])
    except (tarfile.TarError, zlib.error, EOFError, OSError, ValueError, KeyError) as error:
        raise CorruptData(f"{archive} is not a complete backup: {error}") from error
    if manifest.get("format") != FORMAT:
        raise CorruptData(
            f"{archive} has backup format {manifest.get('format')}, but this release "
            f"supports only {FORMAT}"
        )
    for name, digest in files.items():
        if not (folder / name).is_file() or sha256_of(folder / name) != digest:
            raise CorruptData(
                f"{archive} is damaged: {name} is missing or does not match its checksum"
            )
    (folder / MANIFEST).unlink()
    return manifest


def _add_bytes(tar: tarfile.TarFile, name: str, data: bytes) -> None:
    info = tarfile.TarInfo(name)
    info.size = len(data)
    tar.addfile(info, io.BytesIO(data))
