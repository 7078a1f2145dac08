"""Tests for `chronosctl config vault`."""

from __future__ import annotations

import pytest

from app.writes.resources import open_vault
from tests.kit.api_node import ApiNode
from tests.kit.fixtures.cli import Run
from tests.kit.servers.clouds import Clouds


@pytest.mark.slow
def test_a_vault_is_created_updated_and_tested(run: Run, served_api_node: ApiNode) -> None:
    clouds = Clouds()
    try:
        options = ("--provider", "kubernetes", "--url", clouds.url, "--namespace", "etl")
        created = run(
            "config", "vault", "set", "k8s", *options, "--password", stdin=f"{clouds.token()}\n"
        )
        assert created.output == "k8s saved; try it: chronosctl config vault test k8s\n"
        assert (
            run("config", "vault", "set", "k8s", "--namespace", "*", "--keep", "0s").exit_code == 0
        )
        vault = open_vault(served_api_node.store.view, served_api_node.keyring, "k8s")
        assert (vault.namespaces, vault.keep_us) == ((), 0)
        assert vault.access.password in clouds.tokens
        assert "login succeeded" in run("config", "vault", "test").output
        assert clouds.url in run("config", "vault", "list").output
        clouds.expire()
        refused = run("config", "vault", "test", "k8s")
        assert refused.exit_code == 1
        assert "the login is refused: Unauthorized" in refused.output
    finally:
        clouds.stop()
    assert run("config", "vault", "delete", "k8s").exit_code == 0
