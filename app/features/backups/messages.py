"""Messages exchanged with the backup subprocess.

They are defined separately so that a node need not import the subprocess's heavy dependencies.
"""

from __future__ import annotations

import msgspec

from app.features.backups.ownership import Claimant

DAMAGED = "damaged"
"""The field of a `Problem` that is in a chain's files, rather than in the access to them."""
LOCATION = "location"
"""The field of a `Problem` with a location that is another cluster's, or lacks the backup."""


class StorageLocation(msgspec.Struct, frozen=True, kw_only=True):
    """A backup location: a local directory, or a path in an S3 bucket with its credentials.

    Without `key`, the bucket is accessed with this machine's environment variables, profile or
    role.
    """

    path: str
    endpoint: str = ""
    region: str = ""
    key: str = ""
    secret: str = ""
    session_token: str = ""
    ca: str = ""

    @property
    def is_bucket(self) -> bool:
        """Whether this location is in an S3 bucket instead of a local directory."""
        return not self.path.startswith("/")


class TransferTask(msgspec.Struct, frozen=True, kw_only=True):
    """A request to upload files to a backup chain, delete chains, and optionally list files."""

    place: StorageLocation
    claimant: Claimant
    chain: str = ""
    send: list[str] = []  # msgspec copies this default for each instance
    remove: list[str] = []
    is_asking: bool = False
    may_be_empty: bool = False
    previous: str = ""
    """A file that the upload continues, and that must therefore still exist."""


class VerifyTask(msgspec.Struct, frozen=True, kw_only=True):
    """A request to test-restore the latest state of a backup chain and verify the result."""

    place: StorageLocation
    chain: str


class BackupFile(msgspec.Struct, frozen=True):
    """The name and size of a file in a backup location."""

    name: str
    size: int
