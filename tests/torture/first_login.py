"""Logs in to a new cluster with the initial password, which one of its nodes stores."""

from __future__ import annotations

import subprocess
from collections.abc import Iterable

import httpx

from tests.kit.cluster import wait_for


def first_login(url: str, readers: Iterable[list[str]]) -> dict[str, str]:
    """Return the authorization headers of the initial administrator.

    Args:
        url: the URL of any node.
        readers: for each node, a command that prints the password file if it exists.
    """
    commands = list(readers)

    def attempt() -> str:
        for command in commands:
            done = subprocess.run(command, capture_output=True, text=True, check=False)
            body = {"user": "admin", "password": done.stdout.strip()}
            if done.returncode == 0:
                response = httpx.post(f"{url}/api/v1/auth/login", json=body, timeout=60)
                if response.is_success:
                    return str(response.json()["data"]["token"])
        return ""

    return {"Authorization": f"Bearer {wait_for(attempt, what='the first login')}"}
