"""An image like `python:slim`, made of Debian's packages: dash, GNU tar, Python and pip, but no uv.

It trusts this machine's certificate authorities, so it reaches the same package index.
"""

from __future__ import annotations

import shutil
import ssl
import subprocess
import tempfile
from contextlib import suppress
from pathlib import Path
from typing import Final

from tests.kit.programs import CACHE, require_program
from tests.kit.servers.podman import Podman

PYTHON_IMAGE: Final = "localhost/python:slim"
_PACKAGES: Final = ("base-files", "coreutils", "dash", "libstdc++6", "python3-pip", "tar", "tzdata")
_AUTHORITIES: Final = "/etc/ssl/certs/ca-certificates.crt"


def add_python_image(podman: Podman) -> None:
    """Import the image, whose user is not root and has no home."""
    changes = ("USER=1234:1234", f"ENV=SSL_CERT_FILE={_AUTHORITIES}", "ENV=PATH=/usr/bin:/bin")
    options = [f"--change={change}" for change in (*changes, f"ENV=PIP_CERT={_AUTHORITIES}")]
    podman.ask("import", *options, str(_archive()), PYTHON_IMAGE)


def _archive() -> Path:
    apt, archive = require_program("apt-get", "apt"), CACHE / "python-image-compiled.tar"
    if archive.exists():
        return archive
    CACHE.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=CACHE) as name:
        packages, root = Path(name, "packages"), Path(name, "root")
        (packages / "partial").mkdir(parents=True)
        # With an empty list of installed packages, apt downloads every dependency.
        settings = ("Dir::State::status=/dev/null", f"Dir::Cache::archives={packages}")
        options = [f"-o{setting}" for setting in (*settings, "Debug::NoLocking=1")]
        download = ["install", "-qqy", "--download-only", "--no-install-recommends", *_PACKAGES]
        subprocess.run([apt, *options, *download], check=True)
        for folder in ("bin", "lib", "lib64", "sbin"):
            (root / "usr" / folder).mkdir(parents=True)
            (root / folder).symlink_to(f"usr/{folder}")
        for package in packages.glob("*.deb"):
            files = subprocess.check_output(["dpkg-deb", "--fsys-tarfile", package])
            extract = ["tar", "-x", "--keep-directory-symlink", "-C", str(root)]
            subprocess.run(extract, input=files, check=True)
        # The packages' scripts would do this. The image's user cannot write bytecode.
        compile_all = ["/usr/bin/python3", "-m", "compileall", "-qq", "/usr/lib"]
        subprocess.run(
            [shutil.which("chroot") or "/usr/sbin/chroot", root, *compile_all], check=True
        )
        authorities = ssl.get_default_verify_paths().cafile or _AUTHORITIES
        shutil.copyfile(authorities, f"{root}{_AUTHORITIES}")
        subprocess.run(["tar", "-cf", f"{name}/image.tar", "-C", root, "."], check=True)
        with suppress(FileExistsError):  # another test was faster, and may be reading its archive
            archive.hardlink_to(Path(name, "image.tar"))
    return archive
