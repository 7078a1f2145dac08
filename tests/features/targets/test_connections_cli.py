"""Tests for `chronosctl config connection` and other CLI support for non-HTTP protocols."""

from __future__ import annotations

from pathlib import Path

import pytest

from app.writes.resources import open_connection
from tests.kit.api_node import ApiNode
from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports
from tests.kit.fixtures.cli import Run

JOB = "{name: a, schedule: '@daily', dispatch: {type: nats, nats: {connection: mq, subject: a.b}}}"


def test_a_connection_is_created_updated_tested_and_used_by_a_job(
    run: Run, served_api_node: ApiNode, tmp_path: Path
) -> None:
    certificate, key = Authority(tmp_path).issue("client")
    url = f"nats://127.0.0.1:{free_ports(1)[0]}"
    files = ("--certificate", str(certificate), "--private-key", str(key))
    created = run(
        "config", "connection", "set", "mq", "--url", url, "--password", *files, stdin="s3cret\n"
    )
    assert created.output.startswith("default/mq saved")
    assert run("config", "connection", "set", "mq", "--username", "ann").exit_code == 0
    server = open_connection(served_api_node.store.view, served_api_node.keyring, "default/mq")
    assert (server.url, server.username, server.password) == (url, "ann", "s3cret")
    assert server.private_key == key.read_text()
    listed = run("config", "connection", "list").output
    assert "ann" in listed
    assert "s3cret" not in listed + run("config", "connection", "show", "mq").output
    tried = run("config", "connection", "test", "mq")
    assert tried.exit_code == 1
    assert "default/mq does not work from chronos-1: could not connect" in tried.stderr

    file = tmp_path / "job.yaml"
    file.write_text(JOB)
    assert run("job", "create", "-f", str(file)).exit_code == 0
    assert run("config", "connection", "delete", "mq").exit_code == 1
    assert "+" in run("job", "set", "default/a", "dispatch.nats.body=42").output
    assert "body: '42'" in run("job", "get", "default/a").output


def test_a_crontab_is_imported_to_run_over_an_ssh_connection(run: Run, tmp_path: Path) -> None:
    over = ("import", "crontab", "-", "--connection", "db1")
    unknown = run(*over, stdin="0 1 * * * date\n")
    assert (unknown.exit_code, "not the name of an SSH connection" in unknown.stderr) == (2, True)
    key = "256 SHA256:" + "a" * 43 + " root@db1 (ED25519)"
    command = ("config", "connection", "set", "db1", "--url", "ssh://db1", "--host-keys", key)
    assert "needs username" in run(*command).stderr
    assert run(*command, "--username", "ann").exit_code == 0
    assert run(*over, stdin="0 1 * * * date\n").exit_code == 0
    assert "connection: default/db1" in run("job", "get", "default/date-1").output


def test_each_field_of_a_connection_is_an_option(
    run: Run, served_api_node: ApiNode, tmp_path: Path
) -> None:
    authority = Authority(tmp_path)
    (tmp_path / "api.pb").write_bytes(b"\x0a\x00\xff")
    fields = {
        "url": "https://billing.test/api",
        "auth": "oauth2",
        "username": "chronos",
        "token_url": "https://login.test/token",
        "scope": "invoices",
        "audience": "billing",
        "tenant": "t1",
    }
    options = [
        part for name, value in fields.items() for part in (f"--{name}".replace("_", "-"), value)
    ]
    files = ("--ca", str(authority.file), "--descriptors", str(tmp_path / "api.pb"))
    created = run(
        "config", "connection", "set", "billing", *options, "--password", *files, stdin="s3cret\n"
    )
    assert created.exit_code == 0, created.stderr
    server = open_connection(served_api_node.store.view, served_api_node.keyring, "default/billing")
    assert fields == {name: getattr(server, name) for name in fields}
    assert (server.password, server.descriptors) == ("s3cret", "CgD/")
    assert server.ca == authority.file.read_text()

    assert run("config", "connection", "set", "billing", "--ca", "", "--scope", "").exit_code == 0
    server = open_connection(served_api_node.store.view, served_api_node.keyring, "default/billing")
    assert (server.ca, server.scope, server.tenant) == ("", "", "t1")
    refused = run("config", "connection", "set", "billing", "--auth", "oath")
    assert refused.exit_code == 1
    assert "auth: is not an allowed value (did you mean oauth2?)" in refused.stderr


@pytest.mark.slow
def test_explain_describes_nested_protocol_options(run: Run) -> None:
    assert (
        "The NATS subject to publish to, such as a.b."
        in run("explain", "job.dispatch.nats.subject").output
    )
    every = run("explain", "job.dispatch").output
    assert "nats" in every
    assert "heartbeat" in every
    assert "delivery" in run("explain", "job.dispatch.nats").output
    assert "GET" in run("explain", "job.webhook.method").output
    wrong = run("explain", "job.dispatch.nats.subjet")
    assert wrong.exit_code == 2
    assert "job.dispatch.nats has no field subjet: did you mean subject?" in wrong.stderr
