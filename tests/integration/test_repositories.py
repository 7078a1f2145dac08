"""The cluster keeps to a Git repository, and removes nothing by accident."""

from __future__ import annotations

import hmac
import random
import subprocess
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from tests.kit.access import ADMIN, bearer, guarded
from tests.kit.door import open_door
from tests.kit.git_server import TOKEN, USER, GitServer, git_server
from tests.kit.repositories import Keeper, job
from tests.kit.servers.sshd import sshd

pytestmark = pytest.mark.external


def made_key(folder: Path) -> Path:
    """A key of SSH; its public half is beside it."""
    key = folder / "key"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    return key


@asynccontextmanager
async def keeping(folder: Path, **repository: Any) -> AsyncIterator[tuple[GitServer, Keeper]]:
    with git_server(folder / "forge") as forge:
        async with open_door(folder / "node") as (door, client):
            keeper = Keeper(door, client, folder / "fetched")
            login = {"name": "forge", "url": forge.url, "username": USER, "password": TOKEN}
            await keeper.post("connections", login)
            known = {"name": "ops", "url": "/jobs.git", "connection": "forge"}
            await keeper.post("repositories", known | repository)
            yield forge, keeper


async def test_commits_create_change_and_remove_things(tmp_path: Path) -> None:
    async with keeping(tmp_path) as (forge, keeper):
        rule = "kind: semaphore\nname: warehouse\npermits: 2\n"
        pod = "apiVersion: v1\nkind: Pod\nname: x\n"
        commit = forge.commit(
            {"a.yaml": job("a") + "---\n" + job("b"), "s.yml": rule, "p.yaml": pod}
        )
        status = await keeper.look()
        assert (status["state"], status["commit"], status["things"]) == ("synced", commit, 3)
        assert keeper.jobs() == {"a", "b"}
        forge.commit({"a.yaml": job("a", "@hourly")})
        await keeper.now()
        (left,) = keeper.door.store.view.jobs()
        assert (left.name, left.spec.schedule, left.version) == ("a", "@hourly", 2)
        assert left.updated_by == "repository:ops"


async def test_what_others_change_is_set_back_or_shown(tmp_path: Path) -> None:
    async with keeping(tmp_path) as (forge, keeper):
        forge.commit({"a.yaml": job("a"), "b.yaml": job("b")})
        await keeper.look()
        edited = {"name": "a", "schedule": "@weekly", "webhook": {"url": "http://127.0.0.1:9/"}}
        answer = await keeper.client.put("/api/v1/jobs/default/a", json=edited)
        assert answer.is_success, answer.text
        await keeper.client.delete("/api/v1/jobs/default/b")
        assert {one["thing"] for one in (await keeper.status())["drifted"]} == {
            "job/default/a",
            "job/default/b",
        }
        assert not (await keeper.look())["drifted"]
        assert {(one.name, one.spec.schedule) for one in keeper.door.store.view.jobs()} == {
            ("a", "@daily"),
            ("b", "@daily"),
        }


async def test_much_is_removed_only_once_a_person_agrees(tmp_path: Path) -> None:
    async with keeping(tmp_path) as (forge, keeper):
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


async def test_a_faulty_commit_changes_nothing_and_says_why(tmp_path: Path) -> None:
    async with keeping(tmp_path) as (forge, keeper):
        good = forge.commit({"a.yaml": job("a")})
        await keeper.look()
        forge.commit({"a.yaml": job("a", "@hourly"), "b.yaml": "kind: jbo\nname: b\n"})
        status = await keeper.now()
        assert (status["state"], status["commit"]) == ("failing", good)
        assert "b.yaml" in status["fault"]
        assert [one.spec.schedule for one in keeper.door.store.view.jobs()] == ["@daily"]
        forge.commit({"b.yaml": job("b", "every now and then")})
        assert "b.yaml: b.schedule" in (await keeper.now())["fault"]
        forge.commit({"b.yaml": job("b", namespace="finance")})
        assert "finance" in (await keeper.now())["fault"], "it is none of its namespaces"
        forge.commit({"b.yaml": None})
        assert (await keeper.now())["state"] == "synced"


async def test_only_commits_count_that_a_signer_has_signed(tmp_path: Path) -> None:
    key = made_key(tmp_path)
    signers = f"ann@example.com {key.with_suffix('.pub').read_text()}"
    async with keeping(tmp_path, signers=signers) as (forge, keeper):
        forge.commit({"a.yaml": job("a")})
        assert "signed by none" in (await keeper.look())["fault"]
        assert not keeper.jobs()
        forge.git("config", "gpg.format", "ssh")
        forge.git("config", "user.signingkey", str(key))
        forge.commit({"b.yaml": job("b")}, "--gpg-sign")
        assert (await keeper.now())["state"] == "synced"
        assert keeper.jobs() == {"a", "b"}


async def test_a_repository_is_read_over_ssh_from_a_server_that_is_known(tmp_path: Path) -> None:
    key, host = made_key(tmp_path), sshd(tmp_path / "host", "unused")
    (host.folder / "authorized_keys").write_text(key.with_suffix(".pub").read_text())
    host.start()
    named = f"[127.0.0.1]:{host.port} {(host.folder / 'host_ed25519.pub').read_text()}"
    try:
        async with keeping(tmp_path) as (forge, keeper):
            forge.commit({"a.yaml": job("a")})
            login = {"url": f"ssh://127.0.0.1:{host.port}", "username": "ann"}
            login |= {"private_key": key.read_text(), "host_keys": named}
            await keeper.post("connections", login | {"name": "host"})
            known = {"name": "ops", "url": str(forge.tree), "connection": "host"}
            answer = await keeper.client.put("/api/v1/repositories/ops", json=known)
            assert answer.is_success, answer.text
            status = await keeper.look()
            assert (status["state"], keeper.jobs()) == ("synced", {"a"}), status
            other = {"host_keys": named.replace(str(host.port), "1")}
            answer = await keeper.client.put(
                "/api/v1/connections/host", json=login | other | {"name": "host"}
            )
            assert answer.is_success, answer.text
            forge.commit({"b.yaml": job("b")})
            assert "verification failed" in (await keeper.now())["fault"]
    finally:
        host.stop()


async def test_a_signed_push_has_the_repository_looked_at(tmp_path: Path) -> None:
    async with open_door(tmp_path, guarded(str(tmp_path))) as (door, client):
        await door.keyring.ready()
        known = {"name": "ops", "url": "https://git.example.com/a.git"}
        hook = {"webhook": "github", "secret": "s3cret"}
        answer = await client.post("/api/v1/repositories", json=known | hook, headers=bearer(ADMIN))
        assert answer.is_success, answer.text
        path, body = "/hooks/-/repositories/ops", b"{}"
        assert (await client.post(path, content=body)).status_code == 401
        assert not door.store.view.synced("ops").asked_us
        digest = hmac.digest(b"s3cret", body, "sha256").hex()
        signed = {"X-Hub-Signature-256": f"sha256={digest}"}
        answer = await client.post(path, content=body, headers=signed)
        assert answer.status_code == 202, answer.text
        assert door.store.view.synced("ops").asked_us


async def test_a_login_that_is_wrong_is_told_without_its_token(tmp_path: Path) -> None:
    async with keeping(tmp_path) as (forge, keeper):
        forge.commit({"a.yaml": job("a")})
        wrong = {"name": "forge", "url": forge.url, "username": USER, "password": "wr0ng"}
        await keeper.client.put("/api/v1/connections/forge", json=wrong)
        status = await keeper.look()
        assert status["state"] == "failing"
        assert "wr0ng" not in status["fault"]


@pytest.mark.parametrize("seed", range(2))
async def test_edits_on_both_sides_converge(tmp_path: Path, seed: int) -> None:
    chosen = random.Random(seed)
    async with keeping(tmp_path, removals=100) as (forge, keeper):
        wanted: dict[str, str] = {}
        for _ in range(6):
            for name in chosen.sample("abcdefgh", 3):
                if name in wanted and chosen.random() < 0.4 and len(wanted) > 2:
                    del wanted[name]
                else:
                    wanted[name] = chosen.choice(["@daily", "@hourly", "@weekly"])
            there = {path.stem for path in forge.tree.glob("*.yaml")}
            files = {f"{name}.yaml": job(name, text) for name, text in wanted.items()}
            forge.commit(files | {f"{name}.yaml": None for name in there - wanted.keys()})
            for one in chosen.sample([*keeper.jobs()], min(2, len(keeper.jobs()))):
                await keeper.client.delete(f"/api/v1/jobs/default/{one}")
            status = await keeper.now()
            if status["state"] == "asking":
                await keeper.post("repositories/ops/-/sync", {"agreed": status["tried"]})
                status = await keeper.look()
            assert status["state"] == "synced", status
            found = {one.name: one.spec.schedule for one in keeper.door.store.view.jobs()}
            assert found == wanted
