"""Tests that a wave is upgraded only after earlier waves stay healthy on the new version."""

from __future__ import annotations

from typing import Any

import pytest
from packaging.version import Version

from app.features.fleet.order import plan_upgrade_order
from engine.core.clock import MINUTE_US, rfc3339

NOW = 1_796_083_200_000_000
OLD, NEW = "0.1.0", "0.2.0"
TARGET = Version(NEW)


def cluster(name: str, wave: int, version: str, minutes: int, **more: Any) -> dict[str, Any]:
    """Return a cluster that has been healthy on its version for `minutes`."""
    since = rfc3339(NOW - minutes * MINUTE_US)
    fields = {"cluster": name, "wave": wave, "version": version, "state": "healthy", "why": []}
    return fields | {"proof": "1h", "well_since": since} | more


def upgrade_states(*clusters: dict[str, Any]) -> dict[str, str]:
    return {entry["cluster"]: entry["state"] for entry in plan_upgrade_order(clusters, TARGET, NOW)}


def test_first_wave_is_next_and_the_others_wait() -> None:
    order = plan_upgrade_order(
        [cluster("c", 2, OLD, 99), cluster("b", 1, OLD, 99), cluster("a", 1, OLD, 99)], TARGET, NOW
    )
    assert [entry["state"] for entry in order] == ["next", "next", "waits"]
    assert order[2]["why"] == "for a, b"


def test_upgraded_cluster_must_stay_healthy_for_its_soak_time() -> None:
    after = cluster("b", 2, OLD, 99)
    assert upgrade_states(cluster("a", 1, NEW, 59), after) == {"a": "proving", "b": "waits"}
    assert upgrade_states(cluster("a", 1, NEW, 60), after) == {"a": "done", "b": "next"}
    assert upgrade_states(cluster("a", 1, NEW, 5, proof="5m"), after) == {"a": "done", "b": "next"}


def test_unhealthy_cluster_is_not_upgraded_and_blocks_later_waves() -> None:
    ill = {"state": "ailing", "why": ["not in touch with n2"], "well_since": None}
    order = plan_upgrade_order(
        [cluster("a", 1, OLD, 0, **ill), cluster("b", 2, OLD, 99)], TARGET, NOW
    )
    assert [entry["state"] for entry in order] == ["waits", "waits"]
    assert order[0]["why"] == "it is ailing; not in touch with n2"
    order = plan_upgrade_order(
        [cluster("a", 1, NEW, 0, **ill), cluster("b", 2, OLD, 99)], TARGET, NOW
    )
    assert [entry["state"] for entry in order] == ["proving", "waits"]


def test_later_waves_wait_for_the_first_that_is_not_done() -> None:
    order = plan_upgrade_order(
        [cluster(str(wave), wave, OLD, 99) for wave in (3, 2, 1)], TARGET, NOW
    )
    assert [entry["why"] for entry in order] == ["", "for 1", "for 1"]


def test_long_list_of_blocking_clusters_is_truncated() -> None:
    first = [cluster(f"a{number}", 1, OLD, 99) for number in range(8)]
    assert plan_upgrade_order([*first, cluster("b", 2, OLD, 99)], TARGET, NOW)[-1]["why"].endswith(
        "a4, 3 more"
    )


@pytest.mark.parametrize(
    ("version", "first", "second"),
    [
        ("0.10.0", "done", "next"),
        ("v0.2", "done", "next"),
        ("0.2.0+local", "done", "next"),
        ("0.2.0rc1", "next", "waits"),
        ("nightly", "waits", "waits"),
        ("", "waits", "waits"),
    ],
)
def test_versions_are_compared_as_numbers(version: str, first: str, second: str) -> None:
    states = upgrade_states(cluster("a", 1, version, 99), cluster("b", 2, OLD, 99))
    assert states == {"a": first, "b": second}
