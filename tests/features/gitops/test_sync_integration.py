"""Tests that the cluster syncs from a Git repository and deletes nothing by accident."""

from __future__ import annotations

import hmac
import random
import subprocess
from base64 import b64encode
from pathlib import Path

import pytest

from app.features.gitops.git import open_repository
from app.features.gitops.messages import Checkout
from engine.core.errors import InvalidDocument
from tests.kit.access import ADMIN, bearer, config_with_auth
from tests.kit.api_node import open_api_node
from tests.kit.features.gitops import synced_repository
from tests.kit.git_server import TOKEN, USER, git_server
from tests.kit.repositories import job
from tests.kit.servers.sshd import sshd

pytestmark = pytest.mark.external


def generate_ssh_key(folder: Path) -> Path:
    """Generate an SSH key pair and return the path of the private key."""
    key = folder / "key"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    return key


async def test_commits_create_change_and_remove_resources(tmp_path: Path) -> None:
    async with synced_repository(tmp_path) as (forge, keeper):
        rule = "kind: semaphore\nname: warehouse\npermits: 2\n"
        pod = "apiVersion: v1\nkind: Pod\nname: x\n"
        commit = forge.commit(
            {"a.yaml": job("a") + "---\n" + job("b"), "s.yml": rule, "p.yaml": pod}
        )
        status = await keeper.look()
        assert (status["state"], status["commit"], status["resources"]) == ("synced", commit, 3)
        assert keeper.jobs() == {"a", "b"}
        forge.commit({"a.yaml": job("a", "@hourly")})
        await keeper.now()
        (remaining,) = keeper.api_node.store.view.jobs()
        assert (remaining.name, remaining.spec.schedule, remaining.version) == ("a", "@hourly", 2)
        assert remaining.updated_by == "repository:ops"


async def test_drift_is_reported_and_reverted(tmp_path: Path) -> None:
    async with synced_repository(tmp_path) as (forge, keeper):
        forge.commit({"a.yaml": job("a"), "b.yaml": job("b")})
        await keeper.look()
        edited = {"name": "a", "schedule": "@weekly", "webhook": {"url": "http://127.0.0.1:9/"}}
        response = await keeper.client.put("/api/v1/jobs/default/a", json=edited)
        assert response.is_success, response.text
        await keeper.client.delete("/api/v1/jobs/default/b")
        assert {drift["resource"] for drift in (await keeper.status())["drifted"]} == {
            "job/default/a",
            "job/default/b",
        }
        assert not (await keeper.look())["drifted"]
        assert {
            (stored.name, stored.spec.schedule) for stored in keeper.api_node.store.view.jobs()
        } == {
            ("a", "@daily"),
            ("b", "@daily"),
        }


async def test_a_mass_deletion_needs_approval(tmp_path: Path) -> None:
    async with synced_repository(tmp_path) as (forge, keeper):
        forge.commit({f"{n}.yaml": job(f"j{n}") for n in range(12)})
        await keeper.look()
        commit = forge.commit({f"{n}.yaml": None for n in range(11)})
        status = await keeper.now()
        assert (status["state"], len(status["removing"])) == ("asking", 11)
        assert len(keeper.jobs()) == 12
        refused = await keeper.client.post(
            "/api/v1/repositories/ops/-/sync", json={"agreed": "0" * 40}
        )
        assert refused.status_code == 409
        await keeper.post("repositories/ops/-/sync", {"agreed": commit})
        assert (await keeper.look())["state"] == "synced"
        assert keeper.jobs() == {"j11"}


async def test_an_invalid_commit_changes_nothing_and_reports_the_error(tmp_path: Path) -> None:
    async with synced_repository(tmp_path) as (forge, keeper):
        good = forge.commit({"a.yaml": job("a")})
        await keeper.look()
        forge.commit({"a.yaml": job("a", "@hourly"), "b.yaml": "kind: jbo\nname: b\n"})
        status = await keeper.now()
        assert (status["state"], status["commit"]) == ("failing", good)
        assert "b.yaml" in status["error"]
        assert [stored.spec.schedule for stored in keeper.api_node.store.view.jobs()] == ["@daily"]
        forge.commit({"b.yaml": job("b", "every now and then")})
        assert "b.yaml: b.schedule" in (await keeper.now())["error"]
        forge.commit({"b.yaml": job("b", namespace="finance")})
        assert "finance" in (await keeper.now())["error"], "it is none of its namespaces"
        forge.commit({"b.yaml": None})
        assert (await keeper.now())["state"] == "synced"


async def test_only_commits_signed_by_an_allowed_signer_are_applied(tmp_path: Path) -> None:
    key = generate_ssh_key(tmp_path)
    signers = f"ann@example.com {key.with_suffix('.pub').read_text()}"
    async with synced_repository(tmp_path, signers=signers) as (forge, keeper):
        forge.commit({"a.yaml": job("a")})
        assert "signed by none" in (await keeper.look())["error"]
        assert not keeper.jobs()
        forge.git("config", "gpg.format", "ssh")
        forge.git("config", "user.signingkey", str(key))
        forge.commit({"b.yaml": job("b")}, "--gpg-sign")
        assert (await keeper.now())["state"] == "synced"
        assert keeper.jobs() == {"a", "b"}


async def test_ssh_sync_verifies_the_host_key(tmp_path: Path) -> None:
    key, host = generate_ssh_key(tmp_path), sshd(tmp_path / "host", "unused")
    (host.folder / "authorized_keys").write_text(key.with_suffix(".pub").read_text())
    host.start()
    named = f"[127.0.0.1]:{host.port} {(host.folder / 'host_ed25519.pub').read_text()}"
    try:
        async with synced_repository(tmp_path) as (forge, keeper):
            forge.commit({"a.yaml": job("a")})
            login = {"url": f"ssh://127.0.0.1:{host.port}", "username": "ann"}
            login |= {"private_key": key.read_text(), "host_keys": named}
            await keeper.post("connections", login | {"name": "host"})
            repository = {"name": "ops", "url": str(forge.tree), "connection": "host"}
            response = await keeper.client.put("/api/v1/repositories/ops", json=repository)
            assert response.is_success, response.text
            status = await keeper.look()
            assert (status["state"], keeper.jobs()) == ("synced", {"a"}), status
            wrong_host = {"host_keys": named.replace(str(host.port), "1")}
            response = await keeper.client.put(
                "/api/v1/connections/host", json=login | wrong_host | {"name": "host"}
            )
            assert response.is_success, response.text
            forge.commit({"b.yaml": job("b")})
            assert "verification failed" in (await keeper.now())["error"]
    finally:
        host.stop()


async def test_a_signed_push_webhook_requests_a_sync(tmp_path: Path) -> None:
    async with open_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        await api_node.keyring.ready()
        repository = {"name": "ops", "url": "https://git.example.com/a.git"}
        hook = {"webhook": "github", "secret": "s3cret"}
        response = await client.post(
            "/api/v1/repositories", json=repository | hook, headers=bearer(ADMIN)
        )
        assert response.is_success, response.text
        path, body = "/hooks/-/repositories/ops", b"{}"
        assert (await client.post(path, content=body)).status_code == 401
        assert not api_node.store.view.sync_state("ops").asked_us
        digest = hmac.digest(b"s3cret", body, "sha256").hex()
        signed = {"X-Hub-Signature-256": f"sha256={digest}"}
        response = await client.post(path, content=body, headers=signed)
        assert response.status_code == 202, response.text
        assert api_node.store.view.sync_state("ops").asked_us


async def test_a_failed_login_is_reported_without_the_token(tmp_path: Path) -> None:
    async with synced_repository(tmp_path) as (forge, keeper):
        forge.commit({"a.yaml": job("a")})
        wrong = {"name": "forge", "url": forge.url, "username": USER, "password": "wr0ng"}
        await keeper.client.put("/api/v1/connections/forge", json=wrong)
        status = await keeper.look()
        assert status["state"] == "failing"
        assert "wr0ng" not in status["error"]


@pytest.mark.parametrize("seed", range(2))
async def test_edits_on_both_sides_converge(tmp_path: Path, seed: int) -> None:
    chosen = random.Random(seed)
    async with synced_repository(tmp_path, removals=100) as (forge, keeper):
        expected: dict[str, str] = {}
        for _ in range(6):
            for name in chosen.sample("abcdefgh", 3):
                if name in expected and chosen.random() < 0.4 and len(expected) > 2:
                    del expected[name]
                else:
                    expected[name] = chosen.choice(["@daily", "@hourly", "@weekly"])
            in_git = {path.stem for path in forge.tree.glob("*.yaml")}
            files = {f"{name}.yaml": job(name, text) for name, text in expected.items()}
            forge.commit(files | {f"{name}.yaml": None for name in in_git - expected.keys()})
            for job_name in chosen.sample([*keeper.jobs()], min(2, len(keeper.jobs()))):
                await keeper.client.delete(f"/api/v1/jobs/default/{job_name}")
            status = await keeper.now()
            if status["state"] == "asking":
                await keeper.post("repositories/ops/-/sync", {"agreed": status["tried"]})
                status = await keeper.look()
            assert status["state"] == "synced", status
            actual = {
                stored.name: stored.spec.schedule for stored in keeper.api_node.store.view.jobs()
            }
            assert actual == expected


@pytest.mark.parametrize(
    ("name", "size"), [("REPOSITORY_FILES", 1), ("REPOSITORY_SIZE", len(job("a")))]
)
def test_a_repository_over_a_limit_is_not_read(tmp_path, set_limit, name, size):
    set_limit(name, size)
    login = b64encode(f"{USER}:{TOKEN}".encode()).decode()
    with git_server(tmp_path / "forge") as forge:
        url, header = f"{forge.url}/jobs.git", f"Authorization: Basic {login}"
        small, large = (forge.commit({f"{job_name}.yaml": job(job_name)}) for job_name in "ab")
        checkout = Checkout(url=url, ref="refs/heads/main", header=header)
        with open_repository(tmp_path / "fetched", checkout) as git:
            git.fetch(checkout.ref, depth=2)
            assert [*git.files(small, "").files] == ["a.yaml"]
            with pytest.raises(InvalidDocument, match="but the limit is"):
                git.files(large, "")
