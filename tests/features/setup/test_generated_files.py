"""The settings and certificates that `chronos init` generates, without a running node."""

import json
import shutil
import ssl
import tarfile
import time
from datetime import UTC, datetime, timedelta

import pytest

from app.client.connection import connection_options
from app.config.certificates import renew_certificate
from app.config.inheritance import inherited_settings
from app.config.load import load_config
from app.features.setup.node_setup import NodeOptions, init_node
from app.features.setup.protocol import SetupError, Token
from app.node.datadir import back_up, restore
from engine.core.certificates import handshake_error, listener_context
from engine.core.errors import InvalidDocument
from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports


def init(data_dir, config=None, commands=None):
    http, raft = (f"127.0.0.1:{port}" for port in free_ports(2))
    init_node(NodeOptions(config, data_dir, None, None, http, raft, commands))
    return load(data_dir)


def load(data_dir, **cluster):
    return load_config(flags={"cluster": {"data_dir": data_dir, **cluster}})


@pytest.mark.main_path
def test_generated_settings_are_private_and_the_lowest_layer(tmp_path):
    init(tmp_path / "old")
    data_dir = (tmp_path / "old").rename(tmp_path / "moved")
    assert not [path for path in data_dir.glob("setup/*") if path.stat().st_mode & 0o077]
    (tmp_path / "secret").write_text("the operator's own secret")
    config = load(data_dir, node_id="renamed", raft={"secret_file": tmp_path / "secret"})
    assert config.cluster.raft.secret == "the operator's own secret"
    assert (config.cluster.node_id, config.auth.type) == ("renamed", "api_key")
    assert config.server.http.url().startswith("https:")


def test_damaged_settings_do_not_start_a_node_without_logins(tmp_path):
    init(tmp_path)
    (tmp_path / "setup/settings.json").write_text("{")
    with pytest.raises(InvalidDocument, match="cannot be read"):
        load(tmp_path)


@pytest.mark.parametrize("host", ["0.0.0.0", "::", "127.0.0.1:8080", "https://localhost"])
def test_an_address_that_cannot_be_advertised_is_refused(tmp_path, host):
    with pytest.raises(SetupError, match="address"):
        init_node(NodeOptions(None, tmp_path, None, host, None, None))
    assert not list(tmp_path.iterdir())


def test_client_certificates_can_be_used_with_a_generated_certificate(tmp_path):
    tls = {"client_auth": "optional", "client_ca_file": str(Authority(tmp_path / "pki").file)}
    (tmp_path / "config").write_text(json.dumps({"server": {"http": {"tls": tls}}}))
    assert init(tmp_path / "data", tmp_path / "config").server.http.tls.files.client_ca


def test_a_flag_that_a_restart_would_lose_is_refused(tmp_path):
    (tmp_path / "config").write_text("server: {http: {address: '127.0.0.1:9'}}")
    with pytest.raises(SetupError, match=r"server\.http\.address differently"):
        init(tmp_path / "data", tmp_path / "config")
    assert not (tmp_path / "data").exists()


def test_command_modes_are_stored_until_they_are_changed(tmp_path):
    for commands, modes in (("host", ["host"]), (None, ["host"]), ("", [])):
        assert [*init(tmp_path, commands=commands).dispatcher.commands.modes] == modes


def test_a_damaged_certificate_is_replaced(tmp_path):
    init(tmp_path)
    (tmp_path / "setup/node.pem").write_text("")
    assert init(tmp_path).server.http.tls.files


def test_a_backup_omits_the_generated_secrets_and_a_restore_keeps_them(tmp_path):
    data_dir, archive = tmp_path / "data", tmp_path / "backup.tar.gz"
    before = init(data_dir)
    back_up(data_dir, archive, "1")
    with tarfile.open(archive) as tar:
        assert tar.getnames() == ["raft/membership.json", "manifest.json"]
    restore(archive, data_dir, replace=True)
    assert load(data_dir).model_dump() == before.model_dump()


@pytest.mark.parametrize("has_key", [True, False])
def test_a_restore_on_a_new_machine_gets_the_raft_secret_only_with_the_key(tmp_path, has_key):
    old, new, archive = tmp_path / "old", tmp_path / "new", tmp_path / "backup.tar.gz"
    secret = init(old).cluster.raft.secret
    back_up(old, archive, "test")
    restore(archive, new, replace=False)
    assert secret not in (new / "raft/membership.json").read_text()
    if has_key:
        shutil.copy(old / "secrets.key", new)
    assert (init(new).cluster.raft.secret == secret) == has_key


def test_the_ca_is_trusted_only_for_its_node(tmp_path):
    http = init(tmp_path).server.http
    for url, is_trusted in ((http.url(), True), ("https://127.0.0.1:1", False)):
        client = connection_options(url)["verify"]
        client.check_hostname = False
        client.verify_flags |= ssl.VERIFY_X509_STRICT
        assert (not handshake_error(listener_context(http.tls.files), client)) == is_trusted


@pytest.mark.parametrize(("days", "is_renewed"), [(240, False), (250, True), (-5, True)])
def test_a_certificate_is_renewed_months_ahead(tmp_path, days, is_renewed):
    config = init(tmp_path)
    before = config.server.http.tls.cert_file.read_text()
    renew_certificate(config, datetime.fromtimestamp(time.time(), UTC) + timedelta(days=days))
    assert (config.server.http.tls.cert_file.read_text() != before) == is_renewed


def test_inherited_settings_keep_their_values(tmp_path):
    (tmp_path / "key").write_text("k" * 20)
    shared = {
        "scheduler": {"execution_timeout": "90m", "default_retry_policy": {"max_attempts": 7}},
        "dispatcher": {"commands": {"modes": "host", "drain_timeout": "0s"}},
        "history": {"retention": {"keep": "30d", "rules": [{"job": "a/b", "keep": "forever"}]}},
        "server": {"http": {"limits": {"per_caller": "5/s"}, "trusted_proxies": ["127.0.0.0/8"]}},
    }
    auth = {
        "keys": [{"name": "ops", "key_file": tmp_path / "key"}],
        "oidc": {"roles": {"a": ["b"]}},
    }
    cluster = {"node_id": "first", "backup_folders": [str(tmp_path)]}
    original = load_config(flags=shared | {"auth": auth, "cluster": cluster}, generated={})
    settings, local = inherited_settings(original)
    copy = load_config(generated=json.loads(json.dumps(settings)))
    assert all(copy.sections[name] == original.sections[name] for name in shared)
    assert (copy.auth.keys[0].key, copy.auth.oidc) == ("k" * 20, original.auth.oidc)
    assert (local, copy.cluster.node_id) == (["cluster.backup_folders"], "chronos-1")


def test_every_truncation_of_a_token_is_recognized():
    text = Token("node", "id", "join-1", ["https://127.0.0.1:1"], bytes(24)).text()
    for length in range(len(text)):
        with pytest.raises(SetupError, match="not a complete join token"):
            Token.parse(text[:length])
