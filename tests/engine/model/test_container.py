"""Validation of the job options for container targets."""

from __future__ import annotations

from typing import Any

import pytest

from engine.core.errors import InvalidDocument
from engine.model.jobs.document import parse_job
from engine.model.jobs.job_document import job_document
from engine.model.targets import is_login
from tests.kit.jobs import known, spec


def job(**options: Any) -> dict[str, Any]:
    container = {"image": "ghcr.io/acme/report:3", **options}
    return {"webhook": None, "dispatch": {"type": "container", "container": container}}


@pytest.mark.parametrize("command", ["report --day 'last friday'", ["report", "--day", "1"]])
def test_options_round_trip(command: Any) -> None:
    env = {"TOKEN": "${secret:api}", "discovery.type": "single-node"}
    parsed = spec("a", **job(connection="docker-1", command=command, env=env))
    assert parsed.url == "docker:docker-1/ghcr.io/acme/report:3"
    assert (parsed.method, parsed.secrets) == ("RUN", ("default/api",))
    document = job_document(known("job_a", parsed), next_us=None)
    assert document["dispatch"]["container"]["command"] == command
    reparsed = parse_job({"name": "a", "schedule": "@daily", "dispatch": document["dispatch"]})[0]
    assert reparsed.target == parsed.target


def test_numbers_become_strings_as_in_compose() -> None:
    target = spec("a", **job(user=1000, env={"PORT": 8080}, command=["sleep", 5])).target
    assert target is not None
    assert target.options["command"] == ["sleep", "5"]
    assert (target.options["user"], target.options["env"]) == ("1000", {"PORT": "8080"})


@pytest.mark.parametrize(
    ("options", "takes_login"),
    [
        ({"connection": "docker-1"}, False),
        ({"connection": "docker-1", "volumes": ["data:/data"], "network": "shop"}, False),
        ({"connection": "docker-1", "volumes": ["data:/data", "/srv:/srv:ro"]}, True),
        ({"connection": "docker-1", "network": "host"}, True),
        ({"url": "docker+tcp://10.0.0.1"}, True),
        ({}, True),
    ],
)
def test_access_to_the_host_counts_as_a_login(options: dict[str, Any], takes_login: bool) -> None:
    assert is_login(spec("a", **job(**options)).target) is takes_login


@pytest.mark.parametrize(
    ("options", "word"),
    [
        ({"image": ""}, "not a valid image"),
        ({"image": "Report Writer"}, "lower case"),
        ({"command": "report | mail"}, "write sh -c"),
        ({"command": "echo 'one"}, "quotation mark"),
        ({"command": {"run": "x"}}, "neither a line nor a list"),
        ({"command": ["curl", "-H", "${secret:a}"]}, "list of processes"),
        ({"env": {"TOKEN": "hunter2"}}, "store it separately"),
        ({"env": {"A=B": "x"}}, "not a valid variable name"),
        ({"registry_password": "hunter2"}, "store it separately"),
        ({"volumes": ["./data:/data"]}, "write name:/path"),
        ({"volumes": ["data:/data:exec"]}, "write name:/path"),
        ({"network": "container:db"}, "network"),
        ({"input": "\u20ac" * 22_000}, "longer than 64 KiB"),
        ({"directory": "srv"}, "not an absolute path"),
        ({"user": "ann; rm"}, "user"),
        ({"memory": 4}, "memory"),
        ({"privileged": True}, "privileged"),
        ({"pull": "sometimes"}, "pull"),
        ({"url": "tcp://10.0.0.1:2375"}, "docker+tcp://"),
        ({"url": "docker://10.0.0.1", "connection": "docker-1"}, "set only one of them"),
    ],
)
def test_invalid_options_are_rejected(options: dict[str, Any], word: str) -> None:
    with pytest.raises(InvalidDocument) as refused:
        spec("a", **job(**options))
    assert word in str(refused.value)
    assert "hunter2" not in str(refused.value)
