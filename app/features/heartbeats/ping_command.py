"""The shell command with which an external job sends a ping."""

from __future__ import annotations

import shlex

from app.client.connection import authority_file


def curl_command(url: str) -> str:
    """Return the `curl` command for a ping URL. It names the cluster's CA if this user saved it."""
    authority = authority_file(url)
    trust = ["--cacert", str(authority)] if url.startswith("https:") and authority.exists() else []
    return shlex.join(["curl", "-fsS", "-m", "10", "--retry", "5", *trust, url])
