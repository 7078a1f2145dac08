"""Tests for rate limits whose token buckets are shared between nodes."""

from __future__ import annotations

import random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from app.api.limits.buckets import Limit
from app.api.limits.lending import TokenBorrower
from app.api.limits.limits import Limits
from app.config.load import load_config
from engine.core.rates import Rate, parse_rate
from tests.kit.sizes import fewer_examples

SECOND_US = 1_000_000


class FakeClock:
    def __init__(self) -> None:
        self.us = 10 * SECOND_US

    def __call__(self) -> int:
        return self.us


class InProcessBorrower(TokenBorrower):
    """Token borrower that calls other nodes in the same process."""

    def __init__(self, nodes: list[Limits], own: int):
        self.nodes, self.own = nodes, own
        super().__init__(
            lambda: [str(number) for number in range(len(nodes)) if number != own],
            others=lambda: len(nodes) - 1,
        )

    async def request_tokens(
        self, url: str, limit: Limit, key: str, wanted: float
    ) -> tuple[float, float]:
        return self.nodes[int(url)].lend(limit.name, key, wanted)


def cluster(size: int, rate: str, time: FakeClock) -> list[Limits]:
    keys = [{"name": "ops", "key": "sixteen characters"}]
    limits = {"per_address": rate, "per_caller": "off"}
    flags = {"auth": {"type": "api_key", "keys": keys}, "server": {"http": {"limits": limits}}}
    nodes: list[Limits] = []
    config = load_config(None, flags)
    nodes += [Limits(config, time, InProcessBorrower(nodes, number)) for number in range(size)]
    return nodes


async def count_admitted(
    nodes: list[Limits], weights: list[int], time: FakeClock, seed: int = 1
) -> int:
    """Send 40 requests per second for 45 seconds, and return how many were admitted."""
    draw, passed = random.Random(seed), 0
    for _ in range(45 * 40):
        time.us += SECOND_US // 40
        (node,) = draw.choices(nodes, weights)
        assert node.address is not None
        passed += (await node.take(node.address, "10.0.0.1"))[1]
    return passed


@fewer_examples()
@given(st.lists(st.integers(0, 5), min_size=1, max_size=5).filter(any))
async def test_limit_is_the_same_whichever_nodes_are_called(weights: list[int]) -> None:
    time = FakeClock()
    nodes = cluster(len(weights), "600/m", time)
    assert await count_admitted(nodes, weights, time) == pytest.approx(600 + 45 * 10, rel=0.05)


async def test_full_burst_is_admitted_through_one_node() -> None:
    time = FakeClock()
    nodes = cluster(3, "600/m", time)
    admitted = [(await nodes[0].take(nodes[0].address, "a"))[1] for _ in range(700)]
    assert 570 <= sum(admitted) <= 600
    assert sum([(await nodes[1].take(nodes[1].address, "a"))[1] for _ in range(100)]) <= 30
    assert (await nodes[1].take(nodes[1].address, "b"))[1], "another has a bucket of its own"


def test_remaining_tokens_are_reported_and_refill() -> None:
    time = FakeClock()
    limit = Limit("caller", Rate(60, 60), clock_us=time)
    bucket = limit.bucket("a")
    assert limit.remaining(bucket) == (60, 0)
    bucket.here -= 60
    assert limit.remaining(bucket) == (0, 1)
    time.us += 30 * SECOND_US
    assert limit.remaining(limit.bucket("a")) == (30, 30)
    time.us += 300 * SECOND_US
    assert limit.remaining(limit.bucket("a")) == (60, 0)


def test_least_recently_used_bucket_is_evicted_first() -> None:
    limit = Limit("address", Rate(60, 3600), clock_us=FakeClock(), kept_max=3)
    for name in ("a", "b", "c", "a", "d"):
        limit.bucket(name).here -= 1
    assert limit.bucket("a").here == 58
    assert limit.bucket("b").here == 60
    assert len(limit._buckets) == 3


@pytest.mark.parametrize("text", ["600", "0/m", "1/d", "many", "-1/s", "1.5/s", ""])
def test_invalid_rate_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match="write 600/m"):
        parse_rate(text)
