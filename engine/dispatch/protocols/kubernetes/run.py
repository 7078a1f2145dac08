"""The Job of one attempt: created, watched to its end, and read."""

from __future__ import annotations

import asyncio
import re
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Final

from engine.dispatch.commands import OnOutput
from engine.dispatch.commands.output import Output
from engine.dispatch.commands.stdout import StdoutBuffer
from engine.dispatch.dispatcher import Request
from engine.dispatch.followed import AGAIN_S, Work, name_of
from engine.dispatch.protocols.kubernetes.api import WATCH_S, Api, Exists, NotFound
from engine.dispatch.protocols.kubernetes.job import EMPTY, RUN, job_of
from engine.dispatch.protocols.kubernetes.pods import Pod, pod_of, said
from engine.dispatch.replies import Refusal, Reply
from engine.model.step_output import unavailable
from engine.model.targets.kubernetes import Json, template_in
from engine.model.targets.kubernetes import Kubernetes as Options

_NO_LOG: Final = unavailable("could not be read from the log of its pod")
LAST_WORDS_S: Final = 3.0
"""So long its pods are read once a Job is over,"""
WHY_S: Final = 2.0
"""and so long they are looked at before it is ended."""
NONE_S: Final = 2
"""While there are none, they are looked for so often."""
LATE: Final = "DeadlineExceeded"
"""Then the cluster has ended its pods, whatever they say."""


@dataclass
class Known:
    """A Job by its name and its own id; it may be one that an earlier attempt has left."""

    name: str
    uid: str
    is_left: bool = False


class Run(Work[Known]):
    """See the module.

    Args:
        api: of its cluster.
        options: of the Chronos job, with secrets in them.
        request: the attempt.
        show: takes what its pods write as it comes, and what they wait for.
    """

    def __init__(self, api: Api, options: Options, request: Request, show: OnOutput):
        self._api = api
        self._options = options
        self._request = request
        self._show = show
        self._output = Output(options.output, show, request.secrets.values())
        self._logs: dict[tuple[str, str, int], StdoutBuffer] = {}
        """The log of each container, if a workflow step refers to the output."""
        self._core = f"api/v1/namespaces/{options.space}"
        self._batch = f"apis/batch/v1/namespaces/{options.space}"
        self._pods: list[Pod] = []
        self._read: dict[tuple[str, str, int], int] = {}
        """How many bytes there are of each log: by pod, container, and which of its starts;"""
        self._whole: set[tuple[str, str, int]] = set()
        """and which have been read to what seems their end."""
        self._detail: dict[str, Any] = {}
        self.is_there = False
        """Whether the cluster has the Job."""
        self.is_over = False
        """Whether its end is known: then that is the Job's own, and not the cluster's."""
        self.waits_for = ""
        """What keeps its pods from running."""

    async def find(self) -> Known | None:
        """As in `Work`."""
        run = f"{RUN}={self._request.execution.id}"
        for job in (await self._api.get(f"{self._batch}/jobs", labelSelector=run))["items"]:
            if "deletionTimestamp" not in job["metadata"] and _ended(job)[0] != "Failed":
                return Known(job["metadata"]["name"], job["metadata"]["uid"], is_left=True)
        return None

    async def start(self) -> Known:
        """As in `Work`."""
        name = name_of(self._request.execution)
        job = job_of(await self._template(), self._options, self._request, name)
        try:
            made = await self._api.create(f"{self._batch}/jobs", job)
        except Exists:
            made = await self._api.get(f"{self._batch}/jobs/{name}")
        return Known(name, made["metadata"]["uid"])

    async def _template(self) -> Json:
        if self._options.manifest:
            return template_in(self._options.manifest)
        if not self._options.cronjob:
            return EMPTY
        found = await self._api.get(f"{self._batch}/cronjobs/{self._options.cronjob}")
        template: Json = found["spec"]["jobTemplate"]
        return template

    async def outcome(self, handle: Known) -> Reply:
        """As in `Work`."""
        self.is_there = True
        self._detail["job"] = f"{self._options.space}/{handle.name}"
        reading = asyncio.create_task(self._accompany(handle))
        try:
            end, why = await self._end(handle.name)
        except Refusal as no:  # such as a token that has expired; another attempt finds the Job
            reply = no.reply._replace(status_code=0)  # the API's status says nothing of the Job
            raise Refusal(f"its Job goes on unseen: {no}", reply, is_doubtful=True) from None
        finally:
            reading.cancel()
        if not end and handle.is_left:  # the attempt that began it has ended it only now
            own = await self.start()
            handle.name, handle.uid, handle.is_left = own.name, own.uid, False
            return await self.outcome(handle)
        waited_for, has_logs = self.waits_for, False
        with suppress(ConnectionError, Refusal, TimeoutError):
            async with asyncio.timeout(LAST_WORDS_S):
                await self._look(handle)
                await self._take_logs(is_over=True)
                has_logs = bool(self._pods) and "log" not in self._detail
        if end == "Complete":
            return self.so_far()._replace(output=self._step_output() if has_logs else _NO_LOG)
        failed = next((pod for pod in self._pods if pod.fault), None)
        if failed is None or why.startswith(LATE):
            reason = "; ".join(filter(None, (why, waited_for)))
            raise Refusal(reason, self.so_far(), is_doubtful=True)
        raise Refusal(failed.fault, self.so_far(failed.exit_status), is_doubtful=True)

    async def stop(self, handle: Known) -> None:
        """As in `Work`."""
        with suppress(ConnectionError, Refusal, TimeoutError):
            async with asyncio.timeout(WHY_S):
                await self._look(handle)
        await self._api.delete(f"{self._batch}/jobs/{handle.name}")

    def so_far(self, exit_status: int = 0) -> Reply:
        """What its pods have written, once its end is known."""
        self.is_over = True
        return Reply(self._output.over(), exit_status, self._detail)

    def _step_output(self) -> str:
        """The log of the newest pod. Kubernetes merges standard error into it."""
        pod = self._pods[0]
        return self._logs.get((pod.name, pod.container, pod.starts), StdoutBuffer(())).step_output()

    async def _end(self, name: str) -> tuple[str, str]:
        """Wait until a Job is over; how, and why."""
        place = f"{self._batch}/jobs"
        while True:
            try:
                job = await self._api.get(f"{place}/{name}")
            except NotFound:
                return "", "its Job was deleted before it said how it ended"
            if not _ended(job)[0]:
                changed = await self._api.changed(
                    place, job, lambda one: bool(_ended(one)[0]), fieldSelector=_named(name)
                )
                job = changed or job
            if (end := _ended(job))[0]:
                return end

    async def _accompany(self, job: Known) -> None:
        """Show what the pods of a Job wait for and write, until it is cancelled."""
        while True:
            try:
                pods = await self._look(job)
                await self._take_logs()
                within_s = WATCH_S if pods["items"] else NONE_S
                await self._api.changed(
                    f"{self._core}/pods", pods, lambda _: True, within_s, labelSelector=_of(job)
                )
            except ConnectionError:
                await asyncio.sleep(AGAIN_S)
            except Refusal as no:  # by its role: then only the Job itself is seen
                self._detail["pods"] = str(no)
                return

    async def _look(self, job: Known) -> Json:
        """Take what there is to know of a Job's pods now."""
        listed = await self._api.get(f"{self._core}/pods", labelSelector=_of(job))
        newest = sorted(listed["items"], key=_created, reverse=True)
        self._pods = [pod_of(one) for one in newest]
        waits_for = next((pod.waits_for for pod in self._pods if pod.waits_for), "")
        if not self._pods:
            waits_for = await self._warning(job)
        if waits_for and waits_for != self.waits_for:
            self._show(f"{waits_for}\n")
        self.waits_for = waits_for
        return listed

    async def _take_logs(self, *, is_over: bool = False) -> None:
        """Take what pods write, until they end."""
        for pod in reversed(self._pods):
            if pod.starts:
                self._detail["pod"] = pod.name
                try:
                    await self._take_log(pod, is_over=is_over)
                except Refusal as no:  # by its role, or it went with its node
                    self._detail["log"] = str(no)

    async def _take_log(self, pod: Pod, *, is_over: bool) -> None:
        """Take what a container writes; a log that broke off is read anew, and goes on there.

        That it broke off is not always said. So each is read once more when the Job is over.
        """
        key = pod.name, pod.container, pod.starts
        if key in self._whole and not is_over:
            return
        known = self._read.get(key, 0)
        how = {"container": pod.container} | ({} if is_over else {"follow": "true"})
        async for data in self._api.text(f"{self._core}/pods/{pod.name}/log", **how):
            new = data[known:]
            known -= len(data) - len(new)
            if new:
                self._read[key] = self._read.get(key, 0) + len(new)
                self._output.data_received(new)
                if self._request.execution.captures_output:
                    secrets = self._request.secrets.values()
                    self._logs.setdefault(key, StdoutBuffer(secrets)).add(new)
        self._whole.add(key)

    async def _warning(self, job: Known) -> str:
        """Why a Job has no pods, such as a quota or a service account that is not there."""
        about = f"involvedObject.uid={job.uid},type=Warning"
        try:
            events = (await self._api.get(f"{self._core}/events", fieldSelector=about))["items"]
        except Refusal:  # by its role
            return ""
        # Each try would have made a pod of another name.
        return re.sub(f' "{re.escape(job.name)}-[a-z0-9]+"', "", said(events[-1])) if events else ""


def _ended(job: Json) -> tuple[str, str]:
    """How a Job has ended, `Complete` or `Failed`, and why; both empty where it has not."""
    for one in job.get("status", {}).get("conditions") or ():
        if one["type"] in ("Complete", "Failed") and one["status"] == "True":
            return one["type"], said(one)
    return "", ""


def _created(found: Json) -> str:
    return str(found["metadata"]["creationTimestamp"])


def _named(name: str) -> str:
    return f"metadata.name={name}"


def _of(job: Known) -> str:
    """The label of a Job's pods; those of one that had its name before may not have ended yet."""
    return f"controller-uid={job.uid}"
