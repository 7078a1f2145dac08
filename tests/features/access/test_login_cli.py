"""Tests for `chronosctl login`, `auth` and `key` against a node with authentication."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from typer.testing import CliRunner, Result

from app.cli.main import app
from tests.kit.access import ADMIN, config_with_auth
from tests.kit.fixtures.cli import Run, server

PASSWORD = "four plain words here"


@pytest.fixture
def run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Run]:
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "own"))
    with server(tmp_path / "node", config_with_auth(str(tmp_path / "node"))) as served:

        def call(*given: str, stdin: str | None = None) -> Result:
            result = CliRunner().invoke(app, ["--url", served.url, *given], input=stdin)
            if result.exception is not None and not isinstance(result.exception, SystemExit):
                raise result.exception
            return result

        yield call


def test_user_logs_in_sees_missing_permissions_and_logs_out(run: Run, tmp_path: Path) -> None:
    root = ("--api-key", ADMIN)
    for name, role in (("ann", "viewer"), ("boss", "admin")):
        file = tmp_path / f"{name}.yaml"
        file.write_text(f"{{kind: user, name: {name}, roles: [{role}]}}")
        assert run(*root, "apply", "-f", str(file)).exit_code == 0
    assert run(*root, "access", "password", "ann", stdin=f"{PASSWORD}\n").exit_code == 0
    assert run("job", "list").exit_code == 1
    assert run("login", "--user", "ann", stdin="wrong\n").exit_code == 1
    assert "ann is logged in" in run("login", "--user", "ann", stdin=f"{PASSWORD}\n").output
    sessions_file = tmp_path / "own" / "chronos" / "sessions.json"
    assert sessions_file.stat().st_mode & 0o777 == 0o600
    assert run("job", "list").exit_code == 0
    assert run("access", "whoami").output.startswith("ann\n")
    assert run("access", "can-i", "job:read").output == "yes\n"
    assert "boss can grant it" in run("access", "can-i", "job:delete").output
    refused = run("get", "users")
    assert "boss can grant it" in refused.stderr
    assert "ann\nboss\n" in run(*root, "access", "who-can", "job:read").output
    assert run("logout").exit_code == 0
    assert run("job", "list").exit_code == 1


def test_a_key_is_printed_alone_and_rotated(run: Run) -> None:
    root = ("--api-key", ADMIN)
    created = run(*root, "access", "key", "create", "ci", "--role", "viewer", "--expires", "90d")
    text = created.stdout.strip()
    assert text.startswith("chr_")
    assert run("--api-key", text, "job", "list").exit_code == 0
    rotated = run(*root, "access", "key", "rotate", "ci", "--overlap", "0s").stdout.strip()
    assert run("--api-key", text, "job", "list").exit_code == 1
    assert run("--api-key", rotated, "job", "list").exit_code == 0
    assert "viewer" in run(*root, "access", "key", "list").output
    assert run(*root, "access", "key", "delete", "ci").exit_code == 0
    assert run("--api-key", rotated, "job", "list").exit_code == 1


def test_owners_are_listed_and_transferred(run):
    root = ("--api-key", ADMIN)
    documents = (
        "{kind: user, name: bob, roles: [operator]}\n---\n"
        "{kind: trigger, name: push, namespace: web, job: etl/load}"
    )
    assert run(*root, "apply", "-f", "-", stdin=documents).exit_code == 0
    assert "job:trigger" in run(*root, "access", "owner", "list", "--owner", "root").output
    assert "trigger/web/push" not in run(*root, "access", "owner", "list", "--suspended").output
    assert (
        run(*root, "access", "owner", "transfer", "trigger/web/push", "--to", "ann").exit_code == 1
    )
    assert run(*root, "access", "owner", "transfer", "--from", "root", "--to", "bob").exit_code == 0
    assert "trigger/web/push" in run(*root, "access", "owner", "list", "--owner", "bob").output


@pytest.mark.slow
def test_a_missing_piped_password_names_the_expected_lines(run: Run) -> None:
    root = ("--api-key", ADMIN)
    assert run(*root, "apply", "-f", "-", stdin="{kind: user, name: ann}").exit_code == 0
    empty = run(*root, "access", "password", "ann", stdin="")
    assert (empty.exit_code, "no new password" in empty.stderr) == (1, True)
    assert run(*root, "access", "password", "ann", stdin=f"{PASSWORD}\n").exit_code == 0
    assert run("login", "--user", "ann", stdin=f"{PASSWORD}\n").exit_code == 0
    one_line = run("access", "password", stdin="five other plain words here\n")
    assert one_line.exit_code == 1
    assert "the old password on the first line" in one_line.stderr
    both = run("access", "password", stdin=f"{PASSWORD}\nfive other plain words here\n")
    assert both.exit_code == 0
