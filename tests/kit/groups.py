"""The named groups of the extended suite, which `make test-extended GROUP=NAME` runs alone."""

from __future__ import annotations

import re
from functools import cache
from pathlib import Path

import pytest

GROUPS = {
    "installation": (None, r"/test_(installation|platforms|deploy|added_\w+|generated_client)\.py"),
    "walkthroughs": (None, r"^tests/docs/"),
    "browser": ("browser", None),
    "simulation": ("simulation", None),
    "cluster": ("cluster", r"^tests/cluster/|_cluster\.py"),
    "servers": ("external", None),
    "properties": ("hypothesis", r"^tests/property/"),
    "analytics": ("analytics", r"^tests/analytics/"),
    "features": (None, r"\.py"),
}
"""A marker and a pattern for paths. A test is in the first group for which either matches."""

SERVERS = {
    "gitea": "gitea",
    "kafka": "kafka",
    "kubernetes": "kubernetes",
    "mariadb": "mariadb|mysql",
    "ministack": "ministack|aws|lambda",
    "mosquitto": "mosquitto|mqtt",
    "nats": "nats",
    "podman": "podman|container",
    "postgres": r"postgres|pgbouncer|[-\[]sql[-\]]",
    "prometheus": "prometheus|alertmanager",
    "rabbitmq": "rabbitmq",
    "ray": r"(?<![a-z])ray(?![a-z])",
    "redis": "redis",
    "seaweedfs": "seaweedfs",
    "slurm": "slurm",
    "sshd": "ssh",
    "vault": "vault",
}
"""Smaller groups, with the tests of one server, and the words for it in the names of tests."""

GATE = (
    # The data of earlier releases, and an upgrade from the previous one
    "tests/cluster/test_upgrade_from_release.py",
    "tests/integration/test_old_data.py",
    "tests/integration/test_released_data.py",
    # An extension package
    "tests/integration/test_added_packages.py",
    # An installed wheel
    "tests/integration/test_installation.py",
    # One browser journey, and what a new user sees first
    "tests/browser/test_demo_defaults.py",
    "tests/browser/test_journeys.py::test_user_finds_why_a_run_failed",
)
"""The group `gate` has the tests whose IDs start like this, and those marked `delivery`."""


def group_of(item: pytest.Item) -> str:
    path = item.nodeid.partition("::")[0]
    return next(
        name
        for name, (marker, pattern) in GROUPS.items()
        if (marker and item.get_closest_marker(marker)) or (pattern and re.search(pattern, path))
    )


def is_in_group(item: pytest.Item, name: str) -> bool:
    if name == "gate":
        return item.nodeid.startswith(GATE) or item.get_closest_marker("delivery") is not None
    return name == group_of(item) or name in _servers(item)


def has_gate_tests(module: Path, root: Path) -> bool:
    """Return whether a module has tests in the group `gate`, without importing it."""
    paths = tuple(prefix.partition("::")[0] for prefix in GATE)
    is_listed = module.relative_to(root).as_posix().startswith(paths)
    return is_listed or re.search(r"pytest\.mark\.delivery\b", module.read_text()) is not None


def may_retry(item: pytest.Item) -> bool:
    """Return whether a test can fail through no fault of Chronos, and checks no guarantee."""
    if item.get_closest_marker("delivery") or item.get_closest_marker("cluster"):
        return False
    group = group_of(item)
    return group == "browser" or (group == "servers" and bool(_servers(item)))


def _servers(item: pytest.Item) -> set[str]:
    """Return the servers that a test names, or else those that its module imports."""
    if not item.get_closest_marker("external"):
        return set()
    named = {name for name, words in SERVERS.items() if re.search(words, item.nodeid, re.I)}
    return named or _imported_servers(item.path)


@cache
def _imported_servers(module: Path) -> set[str]:
    imports = " ".join(re.findall(r"from tests\.kit\.servers(.*)", module.read_text()))
    return SERVERS.keys() & re.findall(r"\w+", imports)
