"""An operator's slips with `chronos join`. Each is refused and changes nothing."""

import shutil

import pytest
from msgspec.structs import replace
from typer.testing import CliRunner

from app.cli.serve import app
from app.features.setup.client import request_join
from app.features.setup.protocol import Token
from engine.raft.membership import read_membership, write_membership
from tests.kit.cluster import HTTP, PATIENCE_S, target, wait_for
from tests.kit.features.backups import recovery_key_in
from tests.kit.machines import open_site

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

TOKENS = "/api/v1/cluster/tokens"


@pytest.fixture(scope="module")
def first(tmp_path_factory):
    with open_site(tmp_path_factory.mktemp("cluster")) as site:
        yield site.machine("first").init()


@pytest.fixture
def new(site):
    return site.machine("new")


@pytest.fixture
def refusal(first, new):
    """Return a function that tries to join, checks that nothing changed, and returns the error."""

    def state():
        files = {path: path.read_bytes() for path in new.data_dir.rglob("*") if path.is_file()}
        for name in ("lock", ".gitignore"):  # locking the directory creates both
            files.pop(new.data_dir / name, None)
        return files, [node["node_id"] for node in first.status()["nodes"]]

    def attempt(token, *flags):
        before = state()
        assert new.join(token, "--no-start", *flags).wait() == 1, new.log()
        assert state() == before
        assert "Traceback" not in new.log()
        return new.log()

    return attempt


def altered(token, **fields):
    return replace(Token.parse(token), **fields).text()


def test_wrong_token(first, refusal):
    assert "is wrong" in refusal(altered(first.printed_token(), secret=bytes(24)))


def test_truncated_token(first, refusal):
    assert "copy all of it" in refusal(first.printed_token()[:-3])


def test_expired_token(first, refusal):
    token = first.create_token(ttl="1s")
    wait_for(lambda: Token.parse(token).name not in str(first.request("GET", TOKENS)))
    assert "has expired" in refusal(token)


def test_revoked_token(first, refusal):
    token = first.create_token()
    name = Token.parse(token).name
    first.request("DELETE", f"{TOKENS}/{name}")
    assert "was revoked" in refusal(token)
    wait_for(lambda: name in str(first.request("GET", "/api/v1/audit")))


def test_edited_token(first, refusal):
    token = first.create_token()
    name = Token.parse(token).name
    first.request("PUT", f"/api/v1/keys/{name}", json={"name": name, "roles": ["admin"]})
    assert "was revoked" in refusal(token)


def test_missing_generated_files_do_not_turn_off_tls_or_logins(new):
    assert new.run("init", *new.identity(), "--no-start").wait() == 0
    (new.data_dir / "setup/node.pem").unlink()
    assert new.run("serve").wait_until_healthy().stop() == 0  # at its HTTPS URL
    shutil.rmtree(new.data_dir / "setup")
    assert new.run("serve", *new.identity()).wait() == 1
    assert "chronos init --no-start" in new.log()


def test_token_from_before_a_key_rotation(site, new):
    other = site.machine("other").init()
    other.request("POST", "/api/v1/secrets/-/rotate-key")
    assert new.join(other.printed_token()).wait() == 1
    assert "was revoked" in new.log()


def test_token_of_another_cluster(first, refusal):
    assert "another cluster" in refusal(altered(first.printed_token(), cluster_id="other"))


def test_another_server_at_the_address_of_the_cluster(first, refusal):
    with target() as server:
        assert "not part of the cluster" in refusal(
            altered(first.printed_token(), urls=[server.url])
        )


def test_worker_token_for_a_node(first, new, refusal):
    token = first.printed_token("worker")
    assert "need a node token" in refusal(token, "--raft", new.raft)
    assert "is wrong" in refusal(altered(token, role="node"))
    response = request_join(Token.parse(token), name="w", raft_address=new.raft, key_hash="0" * 64)
    assert not any((response.ca_key, response.keyring, response.settings, response.membership))
    assert len(first.status()["nodes"]) == 1


def test_reused_name(first, refusal):
    assert "already has the node first" in refusal(first.printed_token(), "--node-id", "first")
    assert "first" in refusal(first.printed_token(), "--node-id", "first", "--replace")


def test_port_in_use(first, refusal):
    assert "cannot listen" in refusal(first.printed_token(), "--http", first.http)


def test_public_address_for_a_cluster_on_loopback(first, refusal):
    assert "loopback" in refusal(first.printed_token(), "--raft", "192.0.2.1:7000")


def test_init_instead_of_join(first, new, refusal):
    assert new.init().stop() == 0
    assert "data of another cluster" in refusal(first.printed_token())
    assert "belongs to a node" in refusal(first.printed_token("worker"))


def test_copied_data_directory(first, new, refusal):
    shutil.copytree(first.data_dir / "setup", new.data_dir / "setup")
    write_membership(new.data_dir / "raft", read_membership(first.data_dir / "raft"))
    assert "different node" in refusal(first.printed_token())


def test_an_old_node_returns_after_a_restore_on_a_new_disk(site):
    first, second = site.machine("first").init(), site.machine("second")
    second.join(first.printed_token()).wait_until_healthy()
    wait_for(lambda: second.voters() == {"first", "second"})
    assert (second.stop(), first.stop()) == (0, 0)
    archive = str(first.home / "backup.tar.gz")
    assert first.run("backup", archive).wait() == 0
    key = recovery_key_in(first.log())
    shutil.rmtree(first.data_dir)
    assert first.run("restore", archive, "--recovery-key", key).wait() == 0
    first.init().wait_until_healthy()
    second.run("serve").wait_for_output("a restore or recovery has replaced")


def test_init_while_the_node_runs(first):
    result = CliRunner().invoke(app, ["init", "--data-dir", str(first.data_dir), "--no-start"])
    assert (result.exit_code, "already running" in result.output) == (1, True)


def test_a_token_grants_no_more_than_its_creator_has(first):
    first.request("POST", "/api/v1/roles", json={"name": "hr", "permissions": ["admin:users"]})
    key = first.request("POST", "/api/v1/keys", json={"name": "hr", "roles": ["hr"]})["secret"]
    for credential, status in ((key, 403), (first.printed_token(), 401)):
        for role in ("node", "worker"):
            headers = {"X-API-Key": credential}
            response = HTTP.post(
                first.url + TOKENS, json={"role": role}, headers=headers, timeout=PATIENCE_S
            )
            assert response.status_code == status
