"""A container image registry that requires a password."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Final

from tests.kit.cluster import free_ports
from tests.kit.programs import require_program
from tests.kit.servers import Server

USER: Final = "ann"
PASSWORD: Final = "s3cr3t-of-the-registry"
_LOGIN: Final = "$2b$05$abcdefghijklmnopqrstuuESR8NcBixma.YNB0QOjgIcNXyVLnPmi"
"""The bcrypt hash of the password."""


class Registry(Server):
    """A registry on a loopback port, without TLS."""

    def __init__(self, folder: Path):
        (port,) = free_ports(1)
        program = require_program("docker-registry")
        self.address = f"127.0.0.1:{port}"
        (folder / "users").write_text(f"{USER}:{_LOGIN}\n")
        config = {
            "version": 0.1,
            "storage": {"filesystem": {"rootdirectory": str(folder / "images")}},
            "http": {"addr": self.address},
            "auth": {"htpasswd": {"realm": "images", "path": str(folder / "users")}},
        }
        (folder / "config.yml").write_text(json.dumps(config))  # JSON is valid YAML
        super().__init__([program, "serve", str(folder / "config.yml")], port, folder)
