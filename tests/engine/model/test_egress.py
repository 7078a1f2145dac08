"""A namespace's egress policy, by host name and by IP address."""

from __future__ import annotations

import contextlib
from ipaddress import ip_network

import pytest
from hypothesis import given
from hypothesis import strategies as some

from engine.model.egress import EgressPolicy, read_rule

ALLOWED = EgressPolicy("etl", allowed=("*.example.com", "10.0.0.0/8", "[fd00::1]:443"))
DENIED = EgressPolicy("etl", denied=("169.254.0.0/16", "admin.example.com", "127.0.0.1"))


@pytest.mark.parametrize(
    ("reach", "host", "port", "address", "passes"),
    [
        (ALLOWED, "api.example.com", 443, "", True),
        (ALLOWED, "API.example.com.", 443, "", True),
        (ALLOWED, "example.com", 443, "1.2.3.4", False),
        (ALLOWED, "10.1.2.3", 80, "", True),
        (ALLOWED, "11.1.2.3", 80, "", False),
        (ALLOWED, "db.test", 80, "", True),  # decided later by its address
        (ALLOWED, "db.test", 80, "10.0.0.1", True),
        (ALLOWED, "db.test", 80, "11.0.0.1", False),
        (ALLOWED, "fd00::1", 443, "", True),
        (ALLOWED, "fd00::1", 80, "", False),
        (DENIED, "db.test", 80, "", True),
        (DENIED, "db.test", 80, "169.254.169.254", False),
        (DENIED, "db.test", 80, "::ffff:169.254.169.254", False),
        (DENIED, "db.test", 80, "fe80::1%eth0", True),
        (DENIED, "localhost", 80, "127.0.0.1", False),
        (DENIED, "admin.example.com", 443, "", False),
        (DENIED._replace(allowed=("admin.example.com",)), "admin.example.com", 443, "", False),
    ],
)
def test_deny_rules_take_precedence_over_allow_rules(
    reach: EgressPolicy, host: str, port: int, address: str, passes: bool
) -> None:
    assert (reach.refusal(host, port, address) == "") is passes


@pytest.mark.parametrize(
    "url", ["http://2852039166/", "http://0x7f.1/", "http://a\\@b.test/", "http://127.1/"]
)
def test_an_ambiguous_host_is_rejected(url: str) -> None:
    assert "more than one way" in DENIED.refusal_of(url)


@pytest.mark.parametrize("text", ["", "a b", "10.0.0.0/33", "http://a.test", "*.10.0.0.1", "a/b"])
def test_a_rule_must_be_a_host_or_a_network(text: str) -> None:
    with pytest.raises(ValueError, match="is no"):
        read_rule(text)


@given(some.ip_addresses(), some.ip_addresses(), some.integers(0, 32))
def test_a_network_denies_its_addresses_and_no_others(first, second, bits) -> None:
    network = ip_network(f"{first}/{bits}", strict=False)
    reach = EgressPolicy("etl", denied=(str(network),))
    mapped = getattr(second, "ipv4_mapped", None) or second
    is_in = mapped.version == network.version and mapped in network
    assert bool(reach.refusal("a.test", 80, str(second))) is is_in


@given(some.text(max_size=40))
def test_any_text_is_a_rule_or_is_refused(text: str) -> None:
    with contextlib.suppress(ValueError):
        assert read_rule(text).host or read_rule(text).network
