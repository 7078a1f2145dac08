"""File storage for backups, in an S3-compatible bucket or a local directory."""

from __future__ import annotations

import errno
import os
import shutil
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from hashlib import sha256
from io import BytesIO
from pathlib import Path, PurePosixPath
from typing import Any, BinaryIO, Final

import msgspec

from app.features.backups.folder_access import access_problem
from app.features.backups.messages import StorageLocation
from app.features.backups.ownership import OWNER_FILE, Claimant, ForeignLocation, Owner
from engine.core.errors import ChronosError
from engine.core.files import open_atomically
from engine.core.ids import Instant

PIECE_BYTES: Final = 8 << 20
CONNECT_S: Final = 10
REQUEST_S: Final = 60
CHECKSUM_VARIABLE: Final = "AWS_REQUEST_CHECKSUM_CALCULATION"
_environment_lock = threading.Lock()


class StorageAccessError(ChronosError):
    """Raised when backup storage returns an error or does not respond."""


class Storage:
    """The files in a storage location, addressed by slash-separated names.

    Args:
        place: the storage location.
        spare: a local directory for temporary copies.
        claimant: the cluster that writes; by default, one without an ID.
    """

    def __init__(self, place: StorageLocation, spare: Path, claimant: Claimant | None = None):
        from pyarrow import fs  # slow to import, and most nodes have no storage location

        self._location = place
        self._claimant = claimant or Claimant()
        self._temp_dir = spare
        # Many other S3 servers refuse the chunked uploads in which checksums are sent to AWS.
        self._omits_checksums = bool(place.endpoint) and ".amazonaws.com" not in place.endpoint
        self._fs = (
            _bucket(place, spare, omits_checksums=self._omits_checksums)
            if place.is_bucket
            else fs.LocalFileSystem()
        )

    @property
    def path(self) -> str:
        """The directory, or the bucket and its prefix."""
        return self._location.path

    def _full_path(self, name: str) -> str:
        return str(PurePosixPath(self._location.path, name))

    def files(self, folder: str = "") -> list[tuple[str, int]]:
        """List file names and sizes, in one folder or all. A missing folder counts as empty."""
        from pyarrow import fs

        with self._wrap_os_errors():
            selector = fs.FileSelector(
                self._full_path(folder), recursive=True, allow_not_found=True
            )
            infos = self._fs.get_file_info(selector)
        root = self._location.path
        return [
            (str(PurePosixPath(info.path).relative_to(root)), info.size)
            for info in infos
            if info.is_file
        ]

    def folders(self) -> list[str]:
        """List the names of the folders at the top of the location."""
        from pyarrow import fs

        with self._wrap_os_errors():
            infos = self._fs.get_file_info(
                fs.FileSelector(self._full_path(""), allow_not_found=True)
            )
        return [info.base_name for info in infos if info.type == fs.FileType.Directory]

    def walk(self, folder: str) -> Iterator[str]:
        """Yield the names of the files below a folder, with only one folder's list in memory."""
        from pyarrow import fs

        with self._wrap_os_errors():
            selector = fs.FileSelector(self._full_path(folder), allow_not_found=True)
            infos = self._fs.get_file_info(selector)
        for info in infos:
            name = f"{folder}/{info.base_name}"
            yield from (name,) if info.is_file else self.walk(name)

    def check_bucket(self) -> None:
        """Make sure that the bucket exists and can be listed, without changing anything."""
        from pyarrow import fs

        bucket = self._location.path.partition("/")[0]
        with self._wrap_os_errors():
            if self._fs.get_file_info(fs.FileSelector(self._full_path(""), allow_not_found=True)):
                return
        # A missing bucket looks empty too. A key that is limited to a prefix may not ask for it.
        with suppress(OSError):
            if self._fs.get_file_info(bucket).type == fs.FileType.NotFound:
                raise StorageAccessError(f"the bucket {bucket} does not exist; create it")

    def exists(self, name: str) -> bool:
        """Return whether the location has a file."""
        with self._wrap_os_errors():
            return bool(self._fs.get_file_info(self._full_path(name)).is_file)

    def size(self, name: str) -> int | None:
        """Return a file's size, or None if the location lacks it."""
        with self._wrap_os_errors():
            info = self._fs.get_file_info(self._full_path(name))
        return int(info.size) if info.is_file else None

    def chunks(self, name: str) -> Iterator[bytes]:
        """Yield a stored file in parts of a bounded size."""
        with (
            self._wrap_os_errors(),
            self._fs.open_input_stream(self._full_path(name), compression=None) as file,
        ):
            while chunk := file.read(PIECE_BYTES):
                yield chunk

    def owner(self) -> Owner:
        """Return the location's owner, which has no cluster ID if none is recorded."""
        return self.read_json(OWNER_FILE, Owner)

    def check_owner(self) -> Owner:
        """Return the location's owner, if it is this cluster or the location is free to claim.

        Raises:
            ForeignLocation: it belongs to another cluster.
        """
        owner = self.owner()
        self._claimant.check(self._location.path, owner, lambda: [name for name, _ in self.files()])
        return owner

    def diverged_us(self) -> Instant | None:
        """Return when this cluster was restored from the location's owner, if it was.

        Raises:
            ForeignLocation: the location belongs to an unrelated cluster.
        """
        try:
            self.check_owner()
        except ForeignLocation:
            cluster, owner = self._claimant.cluster, self.owner().cluster_id
            if owner and owner in (cluster.cluster_id, *cluster.predecessors):
                return cluster.predecessors.get(owner)
            if not self._claimant.is_inherited:
                raise
            return min(cluster.predecessors.values())
        return None

    def claim(self) -> None:
        """Make sure that this cluster owns the location, or raise `ForeignLocation`."""
        if self.check_owner() != self._claimant.identity:
            self.set_owner(self._claimant.identity)

    def set_owner(self, owner: Owner) -> None:
        """Record a cluster as the location's owner, whichever owned it before."""
        self._upload(BytesIO(msgspec.json.encode(owner)), OWNER_FILE)

    def write_json(self, name: str, value: object) -> None:
        """Write a small JSON file."""
        self.claim()
        self._upload(BytesIO(msgspec.json.encode(value)), name)

    def put(self, source: Path, name: str) -> None:
        """Upload a file to the storage location atomically."""
        self.claim()
        with self._wrap_os_errors(), source.open("rb") as file:
            self._upload(file, name)

    def touch(self, name: str) -> None:
        """Create an empty file in the storage location."""
        self.claim()
        self._upload(BytesIO(), name)

    def _upload(self, file: BinaryIO, name: str) -> None:
        try:
            self._write(self._fs, file, name)
        except StorageAccessError as error:
            if not self._omits_checksums:
                raise
            file.seek(0)
            try:  # a bucket with Object Lock requires checksums
                self._write(_bucket(self._location, self._temp_dir), file, name)
            except StorageAccessError:
                raise error from None

    def _write(self, filesystem: Any, file: BinaryIO, name: str) -> None:
        with self._wrap_os_errors():
            if self._location.is_bucket:
                output = filesystem.open_output_stream(self._full_path(name), compression=None)
            else:
                target = Path(self._full_path(name))
                target.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
                # Several nodes may store the same result at once.
                part = target.with_name(f".{target.name}.{os.urandom(4).hex()}.part")
                output = open_atomically(target, temporary=part, fsync=True)
            with output as copy:
                shutil.copyfileobj(file, copy, PIECE_BYTES)

    @contextmanager
    def local(self, name: str) -> Iterator[Path]:
        """Download a stored file to a temporary path that exists for the `with` block."""
        with tempfile.TemporaryDirectory(dir=self._temp_dir) as folder:
            copy = Path(folder) / "copy"
            self.get(name, copy)
            yield copy

    def get(self, name: str, copy: Path) -> None:
        """Download a stored file to a local path."""
        with (
            self._wrap_os_errors(),
            self._fs.open_input_stream(self._full_path(name), compression=None) as file,
            copy.open("wb") as out,
        ):
            shutil.copyfileobj(file, out, PIECE_BYTES)

    def read_json[T](self, name: str, kind: type[T]) -> T:
        """Read a small JSON file. The result has the default values if there is no such file."""
        if not self.exists(name):
            return kind()
        try:
            with self.local(name) as path:
                return msgspec.json.decode(path.read_bytes(), type=kind)
        except msgspec.DecodeError as error:
            raise StorageAccessError(
                f"{self._full_path(name)} is damaged ({error}): delete it"
            ) from error

    def discard(self, name: str) -> None:
        """Delete a file from the storage location."""
        self.claim()
        with self._wrap_os_errors():
            self._fs.delete_file(self._full_path(name))

    def remove(self, folder: str) -> None:
        """Delete a folder and its contents from the storage location."""
        self.claim()
        with self._wrap_os_errors():
            self._fs.delete_dir(self._full_path(folder))

    @contextmanager
    def _wrap_os_errors(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            reason = str(error).partition(" Detail:")[0]
            if error.errno in (errno.EACCES, errno.EROFS) and not self._location.is_bucket:
                reason = access_problem(self._location.path) or reason
            raise StorageAccessError(reason) from error


def _bucket(location: StorageLocation, spare: Path, *, omits_checksums: bool = False) -> Any:
    from pyarrow import fs

    options: dict[str, Any] = {"connect_timeout": CONNECT_S, "request_timeout": REQUEST_S}
    if location.key:
        options |= {"access_key": location.key, "secret_key": location.secret}
    if location.session_token:
        options["session_token"] = location.session_token
    if location.endpoint:
        scheme, _, host = location.endpoint.rstrip("/").rpartition("://")
        options |= {"endpoint_override": host, "scheme": scheme or "https"}
    if location.region:
        options["region"] = location.region
    if location.ca:
        # Name the CA bundle by its content, because locations with different CAs share this
        # directory.
        bundle = spare / f"ca-{sha256(location.ca.encode()).hexdigest()[:16]}.pem"
        if not bundle.exists() or bundle.read_text() != location.ca:
            bundle.write_text(location.ca)
        options["tls_ca_file_path"] = str(bundle)
    with _environment_lock:
        if not omits_checksums or CHECKSUM_VARIABLE in os.environ:
            return fs.S3FileSystem(**options)
        # PyArrow has no option for this. The commands of jobs must not inherit the variable.
        os.environ[CHECKSUM_VARIABLE] = "when_required"
        try:
            return fs.S3FileSystem(**options)
        finally:
            del os.environ[CHECKSUM_VARIABLE]
