"""A Gitea server with an administrator account.

`python -m tests.kit.servers.gitea` installs it from conda-forge into a cache on this machine.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import httpx

from tests.kit.cluster import HTTP, free_ports, wait_for
from tests.kit.servers import Server, conda

VERSION = "1.25.4"
USER = "ann"
SETTINGS = """
RUN_USER = {user}
WORK_PATH = {folder}
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = {port}
ROOT_URL = http://127.0.0.1:{port}/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
[security]
INSTALL_LOCK = true
[log]
LEVEL = warn
[cron.update_checker]
ENABLED = false
"""


def program() -> str:
    """Return the path of Gitea, installing it if needed."""
    return conda.program("gitea", f"gitea={VERSION}")


class Gitea(Server):
    """A Gitea server with an admin `token`. It refuses root, so root runs it as `www-data`."""

    token: str

    def __init__(self, folder: Path):
        (port,) = free_ports(1)
        user = "www-data" if os.geteuid() == 0 else None
        binary = folder / "gitea"
        os.link(program(), binary)  # other users cannot read the cache
        settings = folder / "app.ini"
        name = user or os.environ.get("USER", "")
        settings.write_text(SETTINGS.format(user=name, folder=folder, port=port))
        if user:
            shutil.chown(folder, user, user)
            shutil.chown(settings, user, user)
        environment = {"HOME": str(folder), "USER": name}
        command = [str(binary), "--config", str(settings), "web"]
        super().__init__(command, port, folder, environment, user)

    def start(self) -> Gitea:
        """Start the server and create its administrator."""
        super().start()
        wait_for(self._answers)
        person = ["--username", USER, "--password", "s3cret-of-ann", "--email", "ann@example.com"]
        flags = ["--admin", "--must-change-password=false", "--access-token"]
        output = subprocess.check_output(
            [*self._command[:-1], "admin", "user", "create", *person, *flags],
            cwd=self.folder,
            env=self._environment,
            user=self._user,
            group=self._user,
            extra_groups=[] if self._user else None,
            text=True,
        )
        self.token = output.split()[-1]
        return self

    def _answers(self) -> bool:
        try:
            return HTTP.get(f"{self.url}/api/healthz").is_success
        except httpx.HTTPError:
            return False

    @property
    def url(self) -> str:
        """The server's base URL."""
        return f"http://127.0.0.1:{self.port}"

    def create_repository(self, name: str) -> None:
        """Create a repository without the hooks that check permissions, which each start Gitea."""
        self.ask("POST", "/user/repos", {"name": name, "default_branch": "main"})
        (hooks,) = self.folder.glob(f"data/*/{USER}/{name}.git/hooks")
        for hook in ("pre-receive", "update"):
            (hooks / hook).unlink()

    def ask(self, method: str, path: str, body: Mapping[str, Any] | None = None) -> Any:
        """Call the API and return the response, retrying while Gitea processes a push."""
        headers = {"Authorization": f"token {self.token}"}

        def answered() -> httpx.Response | None:
            url = f"{self.url}/api/v1{path}"
            reply = HTTP.request(method, url, json=body, headers=headers, timeout=60)
            is_late = reply.status_code == httpx.codes.METHOD_NOT_ALLOWED
            return None if is_late and "try again later" in reply.text else reply

        response = wait_for(answered, what=f"{path} is ready")
        assert response.is_success, f"{method} {path}: {response.status_code} {response.text}"
        is_json = "json" in response.headers.get("Content-Type", "")
        return response.json() if is_json else response.text


@contextmanager
def gitea() -> Iterator[Gitea]:
    """Run Gitea in a temporary folder that its OS user can access."""
    with tempfile.TemporaryDirectory(prefix="chronos-gitea-") as folder:
        server = Gitea(Path(folder))
        try:
            yield server.start()
        finally:
            server.stop()


if __name__ == "__main__":
    program()
