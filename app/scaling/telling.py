"""Has the workers that scalers ask for be there, while this node leads.

A number is sent whole, to Kubernetes or to whoever is named, so that it may arrive twice: a new
leader sends all anew.
"""

from __future__ import annotations

import asyncio
from functools import partial
from typing import Any, Final

import orjson
import structlog

from app.operate.courier import Courier, MakeWorker
from app.scaling.deciding import Decider, Decision, scope_of
from engine.core.clock import SECOND_US, Clock, rfc3339
from engine.core.containment import contained, describe_error
from engine.core.ids import Instant
from engine.dispatch.dispatcher import Request
from engine.model.execution import AttemptOutcome, AttemptResult, Execution, Status, Trigger
from engine.model.job import Job, JobSpec, Webhook
from engine.model.kinds.scaler import ScalerSpec
from engine.model.resource import SCALER, Resource
from engine.state.view import View

log = structlog.get_logger(__name__)

LOOK_S: Final = 15.0
AGAIN_US: Final = 300 * SECOND_US
"""So often a number is sent again that has not changed: somebody else may have changed it."""
TIMEOUT_US: Final = 10 * SECOND_US


class Telling:
    """See the module.

    Args:
        view: where the scalers are.
        decider: says what they ask for.
        clock: the cluster's time.
        make_worker: sends as jobs send.

    Attributes:
        told: by scaler, the number that arrived last, when, and why the latest did not.
    """

    def __init__(self, view: View, decider: Decider, clock: Clock, make_worker: MakeWorker):
        self._view = view
        self._decider = decider
        self._clock = clock
        self._courier = Courier(make_worker, clock)
        self.told: dict[str, dict[str, Any]] = {}
        self._sent: dict[str, tuple[int, int, Instant]] = {}

    async def run(self) -> None:
        """Look until cancelled."""
        self.told.clear()
        self._sent.clear()
        try:
            while True:
                await self.look()
                await asyncio.sleep(LOOK_S)
        finally:
            await self._courier.close()

    async def look(self) -> None:
        """Send the numbers that are new, or were sent long ago."""
        now = self._clock.now_us()
        found = {one.key: one for one in self._view.resources(SCALER)}
        for key in self.told.keys() - found.keys():
            del self.told[key]
        for key, scaler in found.items():
            with contained("autoscaler", key) as outcome:
                await self._apply(scaler, now)
            if outcome.error is not None:
                self._record_error(key, describe_error(outcome.error))

    async def _apply(self, scaler: Resource, now: Instant) -> None:
        key, spec = scaler.key, scope_of(scaler).spec
        if not self._view.is_active(scaler) or not (spec.connection or spec.url):
            self.told.pop(key, None)
            return
        decision = await asyncio.to_thread(self._decider.decide, scaler, now)
        version, workers, at = self._sent.get(key, (0, -1, 0))
        if (version, workers) == (scaler.version, decision.workers) and now < at + AGAIN_US:
            return
        self._sent[key] = scaler.version, decision.workers, now
        heard = partial(self._heard, key, decision)
        self._courier.send(request_of(scaler, spec, decision, now), heard)

    def _heard(self, key: str, decision: Decision, result: AttemptResult) -> None:
        if result.outcome is AttemptOutcome.SUCCESS:
            self.told[key] = {
                "workers": decision.workers,
                "at": rfc3339(result.finished_us),
                "fault": "",
            }
            return
        fault = result.error or f"HTTP {result.status_code}"
        log.warning("a number of workers did not arrive", scaler=key, error=fault)
        self._record_error(key, fault)

    def _record_error(self, key: str, fault: str) -> None:
        self._sent.pop(key, None)
        self.told[key] = {"workers": None, "at": None} | self.told.get(key, {}) | {"fault": fault}


def request_of(scaler: Resource, spec: ScalerSpec, decision: Decision, now: Instant) -> Request:
    """What is sent: a new scale to Kubernetes, or the number to whoever is named."""
    place, name = scaler.namespace, scaler.name
    if spec.workload:
        space, plural, workload = spec.workload.split("/")
        webhook = Webhook(
            url=f"/apis/apps/v1/namespaces/{space}/{plural}/{workload}/scale",
            method="PATCH",
            headers={"Content-Type": "application/merge-patch+json"},
            body=orjson.dumps({"spec": {"replicas": decision.workers}}).decode(),
            connection=spec.connection_in(place),
        )
    else:
        said = {
            "scaler": f"{place}/{name}",
            "workers": decision.workers,
            "planned": decision.planned,
            "needed": decision.needed,
            "at": rfc3339(decision.at_us),
        }
        webhook = Webhook(
            url=spec.url,
            method="POST",
            headers={"Content-Type": "application/json"},
            body=orjson.dumps(said).decode(),
            connection=spec.connection_in(place) if spec.connection else "",
        )
    job = Job(
        id=scaler.key,
        spec=JobSpec(
            name=name,
            namespace=place,
            schedule="@manually",
            timeout_us=TIMEOUT_US,
            webhook=webhook,
        ),
        enabled=True,
        version=scaler.version,
        generation=1,
        created_at=scaler.created_us,
        updated_at=scaler.updated_us,
        updated_by=scaler.updated_by,
    )
    run = Execution(
        id=f"{scaler.key}:{decision.at_us}",
        job_id=job.id,
        job_version=job.version,
        trigger=Trigger.EVENT,
        scheduled_us=decision.at_us,
        status=Status.RUNNING,
        started_us=now,
        attempt_started_us=now,
    )
    return Request(execution=run, job=job)
