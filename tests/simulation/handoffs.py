"""Simulates random creation, change and deletion of placements while jobs run.

Every fire time must run in exactly the regions that its policy names, or be reported as missed. Odd
seeds also stop regions and cut links.
"""

from __future__ import annotations

import asyncio
import random
from unittest.mock import patch

from msgspec import structs

from engine.core.clock import SECOND_US
from engine.federation.region_choice import choose_regions
from engine.scheduler import planner
from engine.state.messages.resources import ApplyResources
from tests.simulation.federation import COUNTRIES, Federation

EVENTS = 7
SETTLE_S = 15
"""Quiet time after which every job must run where its policy specifies."""
DOUBT_S = 15
"""Runs this close to the loss of a region or a link may be repeated."""

IN_GERMANY = {"region_config": {"data_residency": ["DE"]}}
NODES = {"only": {"type": "job", "config": {"job": "step"}}}
JOBS = {
    "plain": {},
    "other": {},
    "inline": {"webhook": {"url": "http://a/", "headers": {"X-Token": "s3cr3t"}}},
    "stored": {"webhook": {"url": "http://a/", "headers": {"X-Token": "${secret:token}"}}},
    "resident": IN_GERMANY,
    "workflow": {"dispatch": {"type": "workflow", "workflow": {"nodes": NODES}}},
}


class Scenario:
    """The events of a seed, and what they allow.

    Attributes:
        expected: by job and second, the regions that must run it.
        shared: the seconds in which more than one region may run a job.
        troubled: the seconds in which a region was down or cut off.
    """

    def __init__(self, seed):
        self.random, self.has_faults = random.Random(seed), seed % 2 == 1
        self.federation = Federation(self.random)
        self.expected, self.shared, self.troubled = {}, set(), set()
        self.able = {name: {"eu"} for name in JOBS} | {"plain": {*COUNTRIES}, "other": {*COUNTRIES}}
        self.first = self.last = 0
        self._placement = None
        self._was_placed = False

    async def play(self, federation):
        eu = federation.regions["eu"]
        await eu.apply("secret", "token", value="s3cr3t")
        await eu.create_job("step", schedule="@manually", **IN_GERMANY)
        for name, fields in JOBS.items():
            await eu.create_job(name, **fields)
        self.first = federation.second + 2
        await self._wait(3)
        await self._place()
        for _ in range(EVENTS):
            await self._wait(self.random.choice((0.3, 1, 3, 8, SETTLE_S + 4)))
            await self._happen()
        self._heal()
        await self._place()
        await self._wait(SETTLE_S + 6)
        self.last = federation.second
        await self._wait(20)

    async def _wait(self, seconds):
        federation, start = self.federation, self.federation.second
        await asyncio.sleep(seconds)
        passed = range(start, federation.second + 1)
        if self._was_placed and (not self._placement or self._placement["runs"] == "all_clusters"):
            self.shared.update(passed)
        if federation.cuts or not all(region.tasks for region in federation.regions.values()):
            self.troubled.update(passed)
        elif self._placement:
            for name in JOBS:
                regions = self._policy(name)
                self.expected |= {(name, second): regions for second in passed[SETTLE_S:-1]}

    def _policy(self, name):
        """The regions that the placement selects among those that can run a job, if any."""
        view = self.federation.regions["eu"].view
        members = [
            member if member.name in self.able[name] else structs.replace(member, capacity=0)
            for member in view.register.value.members
        ]
        placing = view.locator.placement(view.job(f"default/{name}").spec)
        return choose_regions(placing, f"default/{name}", members).regions

    async def _happen(self):
        federation = self.federation
        events = ["place", "place", "place", "unplace", "secret", "edit", "restart"]
        event = self.random.choice(
            events + ["kill", "isolate", "cut", "heal"] * 2 * self.has_faults
        )
        region = self.random.choice(
            [candidate for candidate in federation.regions.values() if candidate.tasks]
        )
        if event == "place":
            await self._place()
        elif event == "unplace" and self._placement and federation.regions["eu"].tasks:
            self._placement = None
            # A user is refused this, but concurrent edits in two regions can have the same effect.
            deletion = ApplyResources(delete=("placement//all",))
            await federation.regions["eu"].store.propose(deletion, actor="test")
        elif event == "secret":
            await region.apply("secret", "token", value="s3cr3t")
            self.able["stored"].add(region.name)
        elif event == "edit" and self._placement and region.view.job("default/plain"):
            await region.edit_job("plain", description=f"edited at {federation.second}")
        elif event == "restart":
            await region.stop()
            region.start()
        elif event == "kill" and all(member.tasks for member in federation.regions.values()):
            await region.stop()
        elif event == "isolate":
            federation.isolate(region.name)
        elif event == "cut":
            federation.cuts.add((region.name, self.random.choice([*COUNTRIES])))
        elif event == "heal":
            self._heal()

    async def _place(self):
        if not self.federation.regions["eu"].tasks:
            return
        self._was_placed = True
        self._placement = {
            "mode": self.random.choice(("partition", "failover", "replicate")),
            "runs": self.random.choice(("owner_only", "preferred", "any_cluster", "all_clusters")),
            "regions": self.random.sample([*COUNTRIES], self.random.choice((0, 1, 2, 3, 3))),
        }
        await self.federation.regions["eu"].apply("placement", "all", **self._placement)

    def _heal(self):
        self.federation.cuts.clear()
        for region in self.federation.regions.values():
            if not region.tasks:
                region.start()

    def violations(self):
        federation = self.federation
        yield from federation.false_reports()
        for name in JOBS:
            for second in range(self.first, self.last):
                if problem := self._violation(name, second):
                    regions, skips = federation.runs[name, second], federation.skips[name, second]
                    yield f"{name} of second {second} {problem}: ran in {regions}, skips {skips}"

    def _violation(self, name, second):
        regions = self.federation.runs[name, second]
        near = range(second - DOUBT_S, second + DOUBT_S)
        is_troubled = not self.troubled.isdisjoint(near)
        # Without a placement each region runs its own copy, even one whose step will fail.
        is_shared = not self.shared.isdisjoint(near)
        if not self.able[name].issuperset(regions) and not (name == "workflow" and is_shared):
            return "ran in a region that cannot run it"
        if not regions and not self.federation.is_missed(name, second):
            return "was lost without a report"
        if not regions and not is_troubled and name != "resident":
            return "was missed although every region was up"
        if len(regions) > 1 and not (is_troubled or is_shared):
            return "ran twice"
        expected = self.expected.get((name, second))
        if expected and tuple(sorted(regions)) != expected:
            return f"did not run in {expected}"
        return ""


def broken_by(seed):
    """Return the first invariant violation that a seed finds, or None."""
    scenario = Scenario(seed)
    # Skips are written after seconds rather than a minute, so that a scenario can end sooner.
    with patch.object(planner, "PAUSED_STRETCH_US", 4 * SECOND_US):
        scenario.federation.run(scenario.play)
    return next(scenario.violations(), None)
