"""Runs regions in virtual time with the real log, scheduler, replication and handoffs.

The write service is real too; only the network between regions is simulated. Runs are recorded when
they begin, and never end.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from itertools import count
from pathlib import Path
from types import SimpleNamespace

import msgspec

from app.config.sections import DispatcherSettings
from app.features.regions.coordinator import Regions
from app.features.regions.edit_feed import documents_of, edits_after
from app.features.regions.replication import RegionReplicator
from app.node.remote_clusters import ClusterRequestError
from app.writes.gate import Gate
from engine.core.clock import SECOND_US
from engine.core.errors import ChronosError
from engine.core.version import VERSION
from engine.model.kinds import KINDS
from engine.model.runs.execution import Trigger
from engine.raft.replica import Replica
from engine.scheduler.loop import Scheduler
from engine.state.messages.cluster import ClaimLeadership
from engine.state.messages.executions import AttemptBegun, FiresSkipped
from tests.kit.api_node import LogStore
from tests.simulation.loop import VirtualLoop
from tests.simulation.mixes.node import PlainKeyring

START_US = 1_800_000_000 * SECOND_US
COUNTRIES = {"ap": "SG", "eu": "DE", "us": "US"}


class Clock:
    def __init__(self, loop):
        self._loop = loop

    def now_us(self):
        return START_US + self.monotonic_us()

    def monotonic_us(self):
        return int(self._loop.passed * SECOND_US)


class Store(LogStore):
    """A log whose proposals take a few milliseconds, so that others can overtake them."""

    def __init__(self, clock, random):
        super().__init__(Replica(watermark=lambda: self.index, on_gap=lambda *_: None), clock)
        self._random = random

    async def propose(self, command, *, actor, request_id=""):
        await asyncio.sleep(self._random.uniform(0.001, 0.02))
        return self.apply(command, actor, request_id)


class RegionLink:
    """Simulated client for calls from one region to another's API."""

    def __init__(self, caller, callee):
        self._caller, self._callee = caller, callee

    async def __aenter__(self):
        return self

    async def __aexit__(self, *_):
        pass

    async def _travel(self):
        federation = self._caller.federation
        await asyncio.sleep(federation.random.uniform(0.001, 0.08))
        if (self._caller.name, self._callee.name) in federation.cuts or not self._callee.tasks:
            raise ClusterRequestError(f"{self._callee.name} does not respond")

    async def request(self, _method, path, document=None, params=None, **_):
        if path == "/api/v1/cluster/status":
            return {"version": VERSION}
        await self._travel()
        view, operation = self._callee.view, path.rpartition("/")[2]
        try:
            if operation == "edits":
                now_us = self._callee.clock.now_us()
                response = {"now_us": now_us, **edits_after(view, int(params["after"]))}
            elif operation == "documents":
                response = documents_of(view, document["things"])
            else:
                response = await self._callee.regions.take(operation, _as_json(document["said"]))
        except ChronosError as error:
            raise ClusterRequestError(str(error)) from None
        await self._travel()
        return _as_json(response)


def _as_json(value):
    return msgspec.json.decode(msgspec.json.encode(value))


class Region:
    """A single-node cluster. Its log survives `stop`, as it would on disk."""

    def __init__(self, federation, name):
        self.federation, self.name, self.clock = federation, name, federation.clock
        self.store = Store(self.clock, federation.random)
        self.view = self.store.view
        self.gate = Gate(
            self.store,
            self.clock,
            find_version=lambda *_: None,
            find_execution=lambda _: None,
            find_imported=lambda _label, _ids, latest, _wait: (latest, set()),
            keyring=PlainKeyring(Path("none")),
        )
        self.scheduler = Scheduler(name, self.store, self.clock, tick_us=SECOND_US)
        epoch = {"epoch": lambda: self.view.epoch, "clock": self.clock}
        self.regions = Regions(
            name,
            self.store,
            self.scheduler.regions,
            self,
            SimpleNamespace(is_here=True),
            leads=lambda: bool(self.tasks),
            is_claiming=lambda: self.scheduler.is_claiming,
            load=lambda: 0,
            settings=DispatcherSettings(),
            **epoch,
        )
        self.syncing = RegionReplicator(
            name, self.store, self.gate, self, find_before=lambda *_: None, **epoch
        )
        self.tasks = []
        self.store.subscribe(self.scheduler.on_committed)
        self.store.subscribe(self._record)

    async def calls(self, region):
        return RegionLink(self, self.federation.regions[region.name])

    def _record(self, committed):
        federation = self.federation
        for event in committed.events:
            if isinstance(event, AttemptBegun) and event.execution.trigger is Trigger.SCHEDULE:
                run = event.execution
                if event.claimed:
                    name = self.view.job(run.job_id).name
                    federation.runs[name, _second(run.scheduled_us)].append(self.name)
            elif isinstance(event, FiresSkipped):
                for second in range(_second(event.first_us), _second(event.last_us) + 1):
                    federation.skips[event.job.name, second][self.name] = event.reason

    def start(self):
        self.store.apply(ClaimLeadership(node=self.name, nonce=self.federation.request_id()))
        work = (self.scheduler.run(self.view.epoch), self.regions.run(), self.syncing.run())
        self.tasks = [asyncio.ensure_future(coroutine) for coroutine in work]

    async def stop(self):
        tasks, self.tasks = self.tasks, []
        for task in tasks:
            task.cancel()
        for result in await asyncio.gather(*tasks, return_exceptions=True):
            if isinstance(result, Exception):
                raise result

    @property
    def _how(self):
        return {"actor": "test", "request_id": self.federation.request_id()}

    async def apply(self, kind, name, **fields):
        await self.gate.resources.apply([(KINDS[kind], {"name": name, **fields})], **self._how)

    async def delete(self, key):
        await self.gate.resources.delete(self.view.resource(key), **self._how)

    async def create_job(self, name, **fields):
        await self.gate.jobs.create([job(name, **fields)], **self._how)

    async def edit_job(self, name, *, renamed="", **fields):
        await self.gate.jobs.update(f"default/{name}", job(renamed or name, **fields), **self._how)

    async def delete_job(self, name):
        await self.gate.jobs.delete(f"default/{name}", **self._how)

    def choice(self, name):
        """Return the regions in which a job runs, according to this region."""
        return self.view.locator.choice(self.view.job(f"default/{name}"))

    @property
    def alarms(self):
        return [alarm.message for alarm in self.scheduler.regions.handoffs.alarms]


def job(name, **fields):
    """Return the document of a job that is due every second."""
    document = {"name": name, "schedule": "@every 1s", "enabled": True, "concurrency": "allow"}
    return document | ({} if "dispatch" in fields else {"webhook": {"url": "http://a/"}}) | fields


def _second(instant_us):
    return (instant_us - START_US) // SECOND_US


class Federation:
    """Connected regions, and the outcome of each job's fire times in each of them.

    Attributes:
        runs: by job and second, the regions that ran it.
        skips: by job and second, each region's reason for not running it.
        cuts: pairs of regions in which the first cannot call the second.
    """

    def __init__(self, random, names=tuple(COUNTRIES)):
        self.random, self.loop = random, VirtualLoop()
        self.clock = Clock(self.loop)
        self.runs, self.skips, self.cuts = defaultdict(list), defaultdict(dict), set()
        self._names, self._requests = names, count()
        self.regions = {}

    @property
    def second(self):
        return int(self.loop.passed)

    def request_id(self):
        return f"request-{next(self._requests)}"

    def run(self, scenario):
        """Join the regions, play a scenario, and stop them."""
        try:
            self.loop.run_until_complete(self._play(scenario))
        finally:
            pending = asyncio.all_tasks(self.loop)
            for task in pending:
                task.cancel()
            if pending:
                self.loop.run_until_complete(asyncio.wait(pending))
            self.loop.close()
        return self

    async def _play(self, scenario):
        self.regions = {name: Region(self, name) for name in self._names}
        for region in self.regions.values():
            region.start()
            for other in self._names:
                if other != region.name:
                    await region.apply("connection", other, url="http://a")
                    await region.apply("region", other, connection=other)
            await region.apply("region", region.name, country=COUNTRIES[region.name])
        while any(
            len(region.view.register.value.members) < len(self._names)
            for region in self.regions.values()
        ):
            assert self.second < 60, "the regions never agree"
            await asyncio.sleep(0.5)
        try:
            await scenario(self)
        finally:
            for region in self.regions.values():
                await region.stop()

    def isolate(self, name):
        self.cuts |= {pair for other in self.regions for pair in ((name, other), (other, name))}

    def ran_in(self, name, seconds):
        """Return the distinct outcomes of a job's fire times, such as {"eu"} or {"eu us", ""}."""
        return {" ".join(sorted(self.runs[name, second])) for second in seconds}

    def is_missed(self, name, second):
        return any(reason.startswith("missed") for reason in self.skips[name, second].values())

    def false_reports(self):
        """Return the records that wrongly claim that a region handled a run."""
        return [
            f"{region} says that {name} of second {second} was {reason}"
            for (name, second), reasons in sorted(self.skips.items())
            for region, reason in reasons.items()
            if reason.startswith(HANDLED)
            and (runner := reason.removeprefix(HANDLED)) not in self.runs[name, second]
            and not reasons.get(runner, "").startswith(("missed", "paused"))
        ]


HANDLED = "handled in region "
