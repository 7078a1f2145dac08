"""Tests for planning and promoting a branch with `chronosctl config repository` and plain Git."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.kit.fixtures.cli import Run
from tests.kit.git_server import TOKEN, USER, git_server
from tests.kit.repositories import job

pytestmark = pytest.mark.external

RESOURCES_YAML = """
kind: connection
name: forge
url: {url}
username: {user}
password: {token}
---
kind: repository
name: production
connection: forge
url: /jobs.git
"""


def test_a_branch_is_planned_and_merged(run: Run, tmp_path: Path) -> None:
    with git_server(tmp_path / "forge") as forge:
        forge.git("config", "http.receivepack", "true")
        forge.git("config", "receive.denyCurrentBranch", "ignore")
        forge.commit({"a.yaml": job("a", enabled="true")})
        forge.git("checkout", "--quiet", "-b", "staging")
        forge.commit({"b.yaml": job("b", enabled="true")})
        file = tmp_path / "things.yaml"
        file.write_text(RESOURCES_YAML.format(url=forge.url, user=USER, token=TOKEN))
        assert run("apply", "-f", str(file)).exit_code == 0
        result = run("config", "repository", "plan", "production")
        assert (result.exit_code, result.stdout.splitlines()[0]) == (0, "1 created")
        assert (
            "job/default/b"
            in run("config", "repository", "plan", "production", "--ref", "staging").stdout
        )
        promote = ("config", "repository", "promote", "production", "--from", "staging")
        refused = run(*promote)
        assert refused.exit_code == 1
        assert "has no forge" in refused.stderr
        assert "merged as" in run(*promote, "--merge").stdout
        assert forge.git("log", "-1", "--format=%s", "main") == "Merge staging into main"
        forge.commit({"b.yaml": job("b", "every now and then")})
        result = run("config", "repository", "plan", "production", "--ref", "staging")
        assert result.exit_code == 1
        assert "refused: b.yaml: b.schedule" in result.stdout
