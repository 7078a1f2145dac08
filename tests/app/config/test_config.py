from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml
from pydantic import ValidationError

from app.config.component_settings import retention
from app.config.load import client_environment, is_loopback, load_config
from engine.core.errors import InvalidDocument, Problem
from engine.history.retention.policy import describe_retention

CONTRACT = """
cluster:
  node_id: chronos-1
  data_dir: data/var/chronos-1
  raft: {address: 10.0.0.1:7000, peers: [chronos-2:7000, chronos-3:7000],
         secret: "sixteen characters or more", heartbeat_timeout: 500ms, election_timeout: 1s,
         snapshot_interval: 30s, snapshot_threshold: 1000}
server:
  http: {address: 0.0.0.0:8080, read_timeout: 30s, write_timeout: 30s}
scheduler: {tick_interval: 1s, execution_timeout: 5m, missed_run_policy: execute_one,
            default_retry_policy: {max_attempts: 3, initial_interval: 1s, max_interval: 1m,
                                   multiplier: 2.0}}
dispatcher:
  http: {timeout: 30s, max_idle_conns: 100, idle_conn_timeout: 90s}
  concurrency: {max_concurrent_jobs: 1000, per_job_limit: 1}
metrics: {prometheus: {enabled: true, path: /metrics}}
logging: {level: info, format: json, output: stdout}
auth: {type: api_key, keys: [{name: ops, key: "another sixteen characters"}]}
"""


def load(tmp_path: Path, text: str, **flags: Any) -> Any:
    path = tmp_path / "chronos.yaml"
    path.write_text(text, encoding="utf-8")
    return load_config(path, flags)


def problems_of(tmp_path: Path, text: str) -> dict[str, Problem]:
    with pytest.raises(InvalidDocument) as caught:
        load(tmp_path, text)
    return {problem.field: problem for problem in caught.value.problems}


def test_documented_file_is_loaded(tmp_path: Path) -> None:
    config = load(tmp_path, CONTRACT)
    assert config.cluster.raft.peers == ("chronos-2:7000", "chronos-3:7000")
    assert config.cluster.raft.heartbeat_timeout_us == 500_000
    assert config.scheduler.execution_timeout_us == 300_000_000
    assert config.auth.keys[0].name == "ops"


def test_a_removed_setting_is_refused_with_its_replacement(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setenv("CHRONOS_TRACES__SUCCESSES", "0.5")
    problems = problems_of(tmp_path, "cluster: {held: true}")
    assert problems["cluster.held"].hint == "write cluster.standby instead"
    assert problems["traces.successes"].hint == "write traces.sample_ratio instead"


def test_enum_values_are_case_insensitive(tmp_path: Path) -> None:
    config = load(tmp_path, "logging: {level: INFO}\nscheduler: {missed_run_policy: Execute One}")
    assert config.logging.level == "info"
    assert config.scheduler.missed_run_policy == "execute_one"


def test_key_without_a_value_keeps_the_default(tmp_path: Path) -> None:
    text = "cluster:\n  # node_id: a\nlogging: {level: }\nauth:\n  keys:\n    # - name: ops"
    assert load(tmp_path, text).model_dump() == load_config().model_dump()


def test_oidc_settings_must_be_complete_and_use_https(tmp_path: Path) -> None:
    begun = "auth:\n  oidc:\n    "
    config = load(tmp_path, begun + "{issuer: 'https://a.test', client_id: c, roles: {admin: [a]}}")
    assert config.auth.oidc.roles == {"admin": ("a",)}
    assert config.auth.type == "api_key"
    for wrong, field in {
        "{issuer: 'https://a.test'}": "auth.oidc",
        "{issuer: 'http://a.test', client_id: c}": "auth.oidc.issuer",
        "{issuer: a.test, client_id: c}": "auth.oidc.issuer",
        "{issuers: [{name: a, issuer: 'https://a.test'}]}": "auth.oidc.issuers.0.audiences",
        "{issuers: [{name: key, issuer: 'https://a.test', audiences: [a]}]}": "auth.oidc.issuers.0",
    }.items():
        assert field in problems_of(tmp_path, begun + wrong), wrong
    open_to_all = "auth: {type: none, oidc: {issuer: 'https://a.test', client_id: c}}"
    assert "auth.oidc" in problems_of(tmp_path, open_to_all)


def test_section_repeated_in_another_case_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(InvalidDocument, match="'logging' appears twice"):
        load(tmp_path, "Logging: {level: debug}\nlogging: {level: error}")


def test_default_configuration_listens_on_loopback() -> None:
    config = load_config()
    assert is_loopback(config.server.http.address)
    assert is_loopback(config.cluster.raft.address)
    assert config.auth.type == "none"


def test_flags_override_the_environment_which_overrides_the_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("CHRONOS_CLUSTER__NODE_ID", "from-environment")
    monkeypatch.setenv("CHRONOS_CLUSTER__RAFT__PEERS", "127.0.0.1:1, 127.0.0.1:2")
    monkeypatch.setenv("CHRONOS_SCHEDULER__TICK_INTERVAL", "250ms")
    text = "cluster: {node_id: from-file}\nscheduler: {tick_interval: 2s}\nlogging: {level: debug}"
    config = load(tmp_path, text)
    assert config.cluster.node_id == "from-environment"
    assert config.cluster.raft.peers == ("127.0.0.1:1", "127.0.0.1:2")
    assert config.scheduler.tick_interval_us == 250_000
    assert config.logging.level == "debug"
    assert load(tmp_path, text, cluster={"node_id": "flag"}).cluster.node_id == "flag"


def test_sections_are_frozen() -> None:
    config = load_config()
    with pytest.raises(ValidationError):
        config.cluster.node_id = "other"


@pytest.mark.parametrize(
    ("text", "field", "hint"),
    [
        ("clutser: {}", "clutser", "cluster"),
        ("cluster: {node_idd: a}", "cluster.node_idd", "node_id"),
        ("cluster: {raft: {adress: a:1}}", "cluster.raft.adress", "address"),
        ("server: {http: {read_timeout_us: 5}}", "server.http.read_timeout_us", "read_timeout"),
        ("scheduler: {missed_run_policy: x}", "scheduler.missed_run_policy", "execute_one"),
        ("scheduler: {tick_interval: 5}", "scheduler.tick_interval", "30s"),
        ("scheduler: {tick_interval: soon}", "scheduler.tick_interval", "250ms"),
        ("server: 3", "server", "http"),
        ("server: {http: {address: here}}", "server.http.address", "host:port"),
        ("logging: {level: loud}", "logging.level", "debug"),
        ("metrics: {prometheus: {path: metrics}}", "metrics.prometheus.path", ""),
        ("server: {http: {address: 127.0.0.1:7000}}", "cluster.raft.address", "port"),
        ("auth: {type: api_key, keys: [{name: a, key: b}]}", "auth.keys.0.key", "16"),
        (
            "cluster: {raft: {heartbeat_timeout: 2s}}",
            "cluster.raft.election_timeout",
            "heartbeat_timeout",
        ),
    ],
)
def test_invalid_setting_is_reported_with_a_hint(
    tmp_path: Path, text: str, field: str, hint: str
) -> None:
    problem = problems_of(tmp_path, text)[field]
    assert problem.reason
    assert hint in problem.hint


@pytest.mark.parametrize("text", ["- a", "a: b: c", "\t", "{", "cluster: [", "text", "\x00"])
def test_file_that_is_not_a_yaml_mapping_is_rejected(tmp_path: Path, text: str) -> None:
    (problem,) = problems_of(tmp_path, text).values()
    assert "chronos.yaml" in problem.field
    assert problem.hint


def test_all_errors_are_reported_together(tmp_path: Path) -> None:
    problems = problems_of(tmp_path, "cluster: {node: 1}\nserver: 3\nauth: {type: x}")
    assert set(problems) == {"cluster.node", "server", "auth.type"}


@pytest.mark.parametrize("section", ["server: {http", "cluster: {raft"])
def test_node_beyond_loopback_requires_authentication(tmp_path: Path, section: str) -> None:
    text = f"{section}: {{address: 0.0.0.0:8080, SECRET}}}}"
    text = text.replace("SECRET", "secret: sixteen-characters" if "raft" in section else "")
    assert load(tmp_path, text).auth.type == "api_key"
    problem = problems_of(tmp_path, f"{text}\nauth: {{type: none}}")["auth.type"]
    assert "loopback" in problem.reason


def test_raft_beyond_loopback_needs_a_secret(tmp_path: Path) -> None:
    document = yaml.safe_load(CONTRACT)
    document["cluster"]["raft"]["secret"] = "short"
    assert set(problems_of(tmp_path, yaml.safe_dump(document))) == {"cluster.raft.secret"}


def test_a_mistyped_section_in_the_environment_is_an_error(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("CHRONOS_CLUSTR__NODE_ID", "x")
    with pytest.raises(InvalidDocument, match="cluster"):
        load_config()


def test_secrets_do_not_show_in_messages(tmp_path: Path) -> None:
    text = "auth: {type: api_key, keys: [{name: a, key: tiny-key}]}"
    assert "tiny-key" not in str(problems_of(tmp_path, text))
    assert "another sixteen" not in repr(load(tmp_path, CONTRACT))


def test_client_reads_its_url_and_key_from_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("CHRONOS_URL", raising=False)
    monkeypatch.delenv("CHRONOS_API_KEY", raising=False)
    assert client_environment() == ("http://127.0.0.1:8080", None)
    monkeypatch.setenv("CHRONOS_URL", "http://h:1")
    monkeypatch.setenv("CHRONOS_API_KEY", "k")
    assert client_environment() == ("http://h:1", "k")


@pytest.mark.parametrize(
    ("address", "expected"),
    [
        ("127.0.0.1:1", True),
        ("127.9.9.9:1", True),
        ("[::1]:1", True),
        ("localhost:1", True),
        ("0.0.0.0:1", False),
        ("10.0.0.1:1", False),
        ("example.org:1", False),
        ("[::]:1", False),
    ],
)
def test_loopback_addresses_are_recognized(address: str, expected: bool) -> None:
    assert is_loopback(address) is expected


def test_setting_can_reference_an_environment_variable(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("CHRONOS_OPS_KEY", "a key of the environment")
    text = """
cluster: {node_id: "node-${ZONE:-a}"}
auth:
  type: api_key
  keys: [{name: ops, key: "${CHRONOS_OPS_KEY}"}, {name: b, key: "$${A} stays as text"}]
"""
    config = load(tmp_path, text)
    assert config.cluster.node_id == "node-a"
    assert [key.key for key in config.auth.keys] == [
        "a key of the environment",
        "${A} stays as text",
    ]
    monkeypatch.delenv("CHRONOS_OPS_KEY")
    assert "CHRONOS_OPS_KEY" in problems_of(tmp_path, text)["auth.keys.0.key"].reason


@pytest.mark.parametrize("value", ["$CHRONOS_OPS_KEY", "$(CHRONOS_OPS_KEY)"])
def test_unexpanded_variable_is_not_accepted_as_a_key(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, value: str
) -> None:
    text = f'auth: {{type: api_key, keys: [{{name: ops, key: "{value}"}}]}}'
    assert "${CHRONOS_OPS_KEY}" in problems_of(tmp_path, text)["auth.keys.0.key"].hint
    for unexpanded in (value, "${CHRONOS_OPS_KEY}"):  # as from an env file that is not expanded
        monkeypatch.setenv("CHRONOS_CLUSTER__RAFT__SECRET", unexpanded)
        assert set(problems_of(tmp_path, "")) == {"CHRONOS_CLUSTER__RAFT__SECRET"}


def test_secrets_are_read_from_mounted_files(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "raft").write_bytes(b"\xef\xbb\xbfsixteen characters or more\r\n")
    (tmp_path / "ops").write_text("another sixteen characters\n")
    monkeypatch.setenv("CHRONOS_CLUSTER__RAFT__SECRET_FILE", str(tmp_path / "raft"))
    text = f"auth: {{type: api_key, keys: [{{name: ops, key_file: {tmp_path / 'ops'}}}]}}"
    config = load(tmp_path, text)
    assert config.cluster.raft.secret == "sixteen characters or more"
    assert config.auth.keys[0].key == "another sixteen characters"
    assert "sixteen" not in repr(config)
    problem = problems_of(tmp_path, f"{text}\ncluster: {{raft: {{secret: and another one here}}}}")
    assert "secret_file" in problem["cluster.raft"].reason
    monkeypatch.setenv("CHRONOS_CLUSTER__RAFT__SECRET_FILE", str(tmp_path / "none"))
    assert "cannot be read" in problems_of(tmp_path, text)["cluster.raft"].reason


def test_a_variable_with_too_few_underscores_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("CHRONOS_PORT_8080_TCP_ADDR", "10.0.0.1")  # as Kubernetes sets it
    monkeypatch.setenv("CHRONOS_NODE_ID", "own")
    load_config()
    monkeypatch.setenv("CHRONOS_CLUSTER_DATA_DIR", "/srv/chronos")
    with pytest.raises(InvalidDocument, match="CHRONOS_CLUSTER__DATA_DIR"):
        load_config()


def test_a_client_reads_its_key_from_a_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("CHRONOS_API_KEY", raising=False)
    (tmp_path / "key").write_text("k\n")
    monkeypatch.setenv("CHRONOS_API_KEY_FILE", str(tmp_path / "key"))
    assert client_environment()[1] == "k"


def test_retention_is_configured_in_days(tmp_path: Path) -> None:
    text = """
history:
  retention:
    keep: 90d
    rules: [{job: shop/beat, keep: 168h}, {namespace: audit, keep: forever}]
"""
    policy = retention(load(tmp_path, text))
    assert describe_retention(policy) == [
        "job shop/beat for 7 days",
        "namespace audit for ever",
        "all others for 90 days",
    ]
    assert describe_retention(retention(load_config())) == ["all runs for ever"]
    wrong = text.replace("90d", "90").replace("shop/beat", "beat")
    assert set(problems_of(tmp_path, wrong)) == {
        "history.retention.keep",
        "history.retention.rules.0",
    }


def test_file_in_another_encoding_is_rejected_with_a_hint(tmp_path: Path) -> None:
    path = tmp_path / "chronos.yaml"
    path.write_bytes("cluster: {node_id: köln}".encode("cp1252"))
    with pytest.raises(InvalidDocument, match=r":1: is not UTF-8 text \(save it as UTF-8\)"):
        load_config(path)
    path.write_bytes(b"# " + b"x" * (1 << 20))
    with pytest.raises(InvalidDocument, match="is longer than 1 MB"):
        load_config(path)


@pytest.mark.parametrize("text", ["/a, /b", '["/a", "/b"]'])
def test_list_in_the_environment_is_comma_separated_or_json(monkeypatch, text):
    monkeypatch.setenv("CHRONOS_SCHEDULER__WATCHED_FOLDERS", text)
    monkeypatch.setenv("CHRONOS_AUTH__OIDC__AUDIENCES", text)
    config = load_config()
    assert config.scheduler.watched_folders == (Path("/a"), Path("/b"))
    assert config.auth.oidc.audiences == ("/a", "/b")
