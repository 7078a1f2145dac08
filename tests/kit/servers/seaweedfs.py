"""The S3 server of SeaweedFS. `python -m tests.kit.servers.seaweedfs` installs it."""

from __future__ import annotations

import json
from contextlib import suppress
from pathlib import Path
from typing import Any

from pyarrow import fs

from tests.kit.cluster import free_ports, wait_for
from tests.kit.servers import Server, conda

KEY, SECRET, REGION = "storage-key", "storage-secret", "us-east-1"
_PARTS = ("master", "volume", "filer", "s3")


def program() -> str:
    """Return the path of SeaweedFS, installing it from conda-forge if necessary."""
    return conda.program("weed", "seaweedfs=4.18")


class SeaweedS3(Server):
    """A server with one bucket, which it keeps through a restart."""

    def __init__(self, folder: Path, bucket: str):
        names = [f"{part}.port{suffix}" for part in _PARTS for suffix in ("", ".grpc")]
        ports = dict(zip(names, free_ports(len(names)), strict=True))
        folder.mkdir(parents=True)
        credentials = [{"accessKey": KEY, "secretKey": SECRET}]
        identity = {"name": "chronos", "credentials": credentials, "actions": ["Admin"]}
        (folder / "s3.json").write_text(json.dumps({"identities": [identity]}))
        options = [f"-{name}={port}" for name, port in ports.items()]
        options += ["-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3", "-s3.config=s3.json"]
        options += ["-s3.port.iceberg=0", "-master.telemetry=false", "-volume.preStopSeconds=0"]
        options += ["-master.volumeSizeLimitMB=64", "-volume.max=30", "-volume.minFreeSpace=0"]
        options += ["-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock"]
        super().__init__([program(), "server", *options], ports["s3.port"], folder)
        self.bucket, self.url = bucket, f"http://127.0.0.1:{self.port}"

    def start(self) -> SeaweedS3:
        super().start()
        wait_for(self._has_bucket, what="SeaweedFS has its bucket")
        return self

    def _has_bucket(self) -> bool:
        with suppress(OSError):
            self._client().create_dir(self.bucket)
            return True
        return False

    def _client(self) -> Any:
        return fs.S3FileSystem(
            access_key=KEY,
            secret_key=SECRET,
            region=REGION,
            endpoint_override=self.url,
            allow_bucket_creation=True,
        )

    def names(self, prefix: str) -> set[str]:
        """Return the last parts of the names of the objects below a prefix."""
        selector = fs.FileSelector(f"{self.bucket}/{prefix}", recursive=True, allow_not_found=True)
        return {info.base_name for info in self._client().get_file_info(selector) if info.is_file}

    def connection(self, name: str) -> dict[str, str]:
        """Return the document of a connection to this server."""
        login = {"auth": "aws", "username": KEY, "password": SECRET, "scope": f"{REGION}/s3"}
        return {"kind": "connection", "name": name, "url": self.url, **login}


if __name__ == "__main__":
    program()
