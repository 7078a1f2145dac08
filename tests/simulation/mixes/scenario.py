"""Generates a random mix of jobs, workflows and resources that use features together."""

from __future__ import annotations

import random
from dataclasses import dataclass, field
from itertools import permutations
from typing import Any

from engine.model.workflows.workflow_document import as_job

Document = dict[str, Any]

TEAM = "team"
"""The namespace of all generated jobs except the bystander."""
HOST = "http://app.example"
BYSTANDER = "bystander"
"""A healthy job that shares nothing but its host with the others."""
BYSTANDER_PERIOD_S = 4
ENTRIES = (0, 1, 2)
"""The list of every fan-out step."""
CLEANUP = "cleanup"
"""The name of the step that runs after a step has ended, whether it failed or not."""
BEHAVIORS = ("good", "good", "good", "slow", "flaky", "down", "gateway", "silent")
"""How an endpoint behaves until it recovers; see `dispatch.Endpoints`."""
HEARTBEAT_PERIOD_S = 3


@dataclass
class Scenario:
    """The documents of one mix. `resources` pairs each document with its kind."""

    resources: list[tuple[str, Document]] = field(default_factory=list)
    jobs: list[Document] = field(default_factory=list)
    permits: dict[str, int] = field(default_factory=dict)
    quota: int | None = None
    has_trigger: bool = False


def generate(rng: random.Random) -> Scenario:
    """Return a mix that is small enough to run fast. Each feature occurs in some mixes."""
    return _Generator(rng).generate()


def _plain_job(name: str, behavior: str, period_s: int) -> Document:
    return {
        "name": name,
        "namespace": TEAM,
        "schedule": f"*/{period_s} * * * * *",
        "webhook": {"url": f"{HOST}/{name}/{behavior}"},
        "timeout": "2s",
        "retry_policy": {"max_attempts": 1},
    }


class _Generator:
    def __init__(self, rng: random.Random):
        self._rng = rng
        self._scenario = Scenario()
        self._callable: list[str] = []
        """The jobs and workflows that later ones can run as a step or depend on."""

    def generate(self) -> Scenario:
        rng, scenario = self._rng, self._scenario
        self._add_limits()
        for number in range(rng.randint(0, 2)):
            self._add(self._job(f"job{number}"))
        for number in range(rng.choice((1, 1, 2, 2, 3))):
            self._add(self._workflow(f"flow{number}"))
        if self._chance(0.3):
            self._add_trigger()
        if self._chance(0.1):  # enough failing jobs to open the breaker and to share an incident
            scenario.jobs += [_plain_job(f"crowd{n}", "down", 3) for n in range(rng.randint(6, 7))]
        if self._chance(0.2):
            scenario.jobs += [self._heartbeat(f"beat{n}") for n in range(rng.choice((1, 2, 2, 6)))]
        bystander = _plain_job(BYSTANDER, "good", BYSTANDER_PERIOD_S)
        scenario.jobs.append(bystander | {"namespace": "default", "concurrency": "allow"})
        self._add_alerting()
        if len(scenario.permits) == 2 and self._chance(0.25):
            self._add_crossed_workflows()
        scenario.jobs = [job | {"enabled": True} for job in scenario.jobs]
        return scenario

    def _chance(self, probability: float) -> bool:
        return self._rng.random() < probability

    def _add(self, job: Document) -> None:
        self._scenario.jobs.append(job)
        self._callable.append(job["name"])

    def _add_resource(self, kind: str, name: str, **body: Any) -> None:
        self._scenario.resources.append((kind, {"name": name, "namespace": TEAM} | body))

    def _add_limits(self) -> None:
        rng, scenario = self._rng, self._scenario
        scenario.quota = rng.choice((None, None, 1, 2, 3))
        quotas = {"max_concurrent_jobs": scenario.quota} if scenario.quota else {}
        scenario.resources.append(("namespace", {"name": TEAM, "quotas": quotas}))
        for name in ("db", "disk")[: rng.randint(0, 2)]:
            scenario.permits[name] = rng.choice((1, 1, 2))
            self._add_resource("semaphore", name, permits=scenario.permits[name])

    def _add_trigger(self) -> None:
        rng = self._rng
        timing = rng.choice(({}, {"debounce": "1s"}, {"throttle": "2s"}))
        self._add_resource("trigger", "orders", job=rng.choice(self._callable), **timing)
        self._scenario.has_trigger = True

    def _add_crossed_workflows(self) -> None:
        """Add two workflows that start together and each need the other's semaphore."""
        for held, needed in permutations(self._scenario.permits):
            step = self._request(f"flow-{held}.a") | {"semaphores": [needed], "on_full": "wait"}
            document = {"kind": "workflow", "name": f"flow-{held}", "namespace": TEAM}
            document |= {"schedule": "*/10 * * * * *", "semaphores": [held], "nodes": {"a": step}}
            self._add(as_job(document))

    def _add_alerting(self) -> None:
        """Add channels for the operators and the team, and sometimes an extra alert rule."""
        for namespace in ("default", TEAM):
            self._add_resource("channel", "chat", namespace=namespace, address=f"{HOST}/chat")
        if self._chance(0.3):
            options = ({"after": 2}, {"remind_every": "5s"}, {"longer_than": "3s"})
            jobs = [f"{TEAM}/{self._rng.choice(self._callable)}"]
            chosen = self._rng.choice(options)
            self._add_resource("rule", "extra", jobs=jobs, **chosen)
            if "after" in chosen:  # it holds back the built-in rule, and every failure must alert
                self._add_resource("rule", "at-once", jobs=jobs)

    def _semaphores(self, probability: float) -> Document:
        names = [name for name in self._scenario.permits if self._chance(probability)]
        if not names:
            return {}
        return {"semaphores": names, "on_full": self._rng.choice(("wait", "wait", "wait", "skip"))}

    def _delivery(self) -> Document:
        return {
            "guarantee": self._rng.choice(("at_least_once", "at_least_once", "at_most_once")),
            "retry_policy": self._retries(),
            "timeout": "2s",
        }

    def _retries(self) -> Document:
        return {"max_attempts": self._rng.choice((1, 1, 2)), "initial_interval": "300ms"}

    def _scheduling(self) -> Document:
        rng = self._rng
        fields = self._semaphores(0.4) | {
            "schedule": f"*/{rng.choice((6, 10, 10, 15))} * * * * *",
            "concurrency": rng.choice(("allow", "forbid", "replace", "queue")),
        }
        if self._callable and self._chance(0.25):
            fields["dependencies"] = {
                "depends_on": [rng.choice(self._callable)],
                "condition": rng.choice(("all_success", "all_complete")),
                "timeout": rng.choice(("2s", "24h")),
            }
        return fields

    def _job(self, name: str) -> Document:
        job = _plain_job(name, self._rng.choice(BEHAVIORS), 1)
        return job | self._scheduling() | self._delivery()

    def _heartbeat(self, name: str) -> Document:
        return {
            "name": name,
            "namespace": TEAM,
            "schedule": f"*/{HEARTBEAT_PERIOD_S} * * * * *",
            "dispatch": {"type": "heartbeat", "heartbeat": {"grace": "1s"}},
        }

    def _request(self, path: str, behavior: str = "", query: str = "") -> Document:
        url = f"{HOST}/{path}/{behavior or self._rng.choice(BEHAVIORS)}{query}"
        return {"type": "http", "config": {"url": url}} | self._delivery() | self._semaphores(0.15)

    def _step(self, path: str, *, reads_source: bool) -> Document:
        rng = self._rng
        if self._callable and self._chance(0.45):
            step = {"type": "job", "config": {"job": rng.choice(self._callable)}}
        else:
            query = "?receipt=${{ steps.source.output.receipt }}" if reads_source else ""
            step = self._request(path, query=query)
        if self._chance(0.35):
            each = "steps.source.output.entries" if reads_source else str(list(ENTRIES))
            step |= {"each": each, "parallel": rng.choice((1, 3))}
        return step

    def _workflow(self, name: str) -> Document:
        rng = self._rng
        has_source = self._chance(0.3)
        steps = ("a", "b")[: rng.randint(1, 2)]
        nodes = {step: self._step(f"{name}.{step}", reads_source=has_source) for step in steps}
        edges = ["a -> b"] if "b" in nodes and self._chance(0.6) else []
        if has_source:
            behavior = rng.choice(("good", "good", "flaky", "oversized"))
            nodes["source"] = self._request(f"{name}.source", behavior)
            edges += [f"source -> {step}" for step in steps]
        if self._chance(0.35):
            nodes["undo"] = self._request(f"{name}.undo") | {"compensates": "a"}
        if self._chance(0.2):
            nodes[CLEANUP] = self._request(f"{name}.{CLEANUP}") | {"undoes": []}
            edges.append(f"{steps[-1]} -> {CLEANUP}: complete")
        document = {"kind": "workflow", "name": name, "namespace": TEAM}
        document |= {"nodes": nodes, "edges": edges, "retry_policy": self._retries()}
        if self._chance(0.15):
            document["timeout"] = "3s"
        if self._chance(0.3):
            document["cleanup_timeout"] = "1h"
        return as_job(document | self._scheduling())
