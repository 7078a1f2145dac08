"""The S3 server of rclone, which stores each bucket in a directory.

`python -m tests.kit.servers.rclone` installs it from conda-forge, because Debian's is too old.
"""

from __future__ import annotations

from pathlib import Path

from tests.kit.cluster import free_ports
from tests.kit.servers import Server, conda

KEY, SECRET = "backup-key", "backup-secret"


def program() -> str:
    """Return the path of rclone, installing it if necessary."""
    return conda.program("rclone", "rclone=1.73.3")


class RcloneS3(Server):
    """A server with one empty bucket."""

    def __init__(self, folder: Path, bucket: str):
        (port,) = free_ports(1)
        (folder / "buckets" / bucket).mkdir(parents=True)
        options = [f"--addr=127.0.0.1:{port}", f"--auth-key={KEY},{SECRET}", "--config="]
        super().__init__([program(), "serve", "s3", *options, "buckets"], port, folder)


if __name__ == "__main__":
    program()
