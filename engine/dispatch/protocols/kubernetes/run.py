"""Runs the Kubernetes Job of one attempt: creates it, watches it and reads its logs."""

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
"""How long the pods' status and logs are read after a Job has finished."""
WHY_S: Final = 2.0
"""How long the pods' status is read for diagnosis before a Job is stopped."""
NONE_S: Final = 2
"""How often to check for a Job's pods while it has none."""
LATE: Final = "DeadlineExceeded"
"""The Job failure reason that means Kubernetes killed the pods, whatever they report."""


@dataclass
class Known:
    """A Kubernetes Job's name and UID. `is_left` is set if an earlier attempt created it."""

    name: str
    uid: str
    is_left: bool = False


class Run(Work[Known]):
    """The Kubernetes Job of one attempt.

    Args:
        api: the client for the cluster.
        options: the Chronos job's options, with secrets resolved.
        request: the attempt.
        show: receives the pods' output as it arrives, and the reasons why they are pending.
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
        """The bytes read so far from each log, by pod, container and start count."""
        self._whole: set[tuple[str, str, int]] = set()
        """The logs that appear to have been read to the end."""
        self._detail: dict[str, Any] = {}
        self.is_there = False
        """Whether the Job exists in the cluster."""
        self.is_over = False
        """Whether the Job's result is known, so that a failure is not the cluster's."""
        self.waits_for = ""
        """The reason why the Job's pods are not running, if any."""

    async def find(self) -> Known | None:
        """Return this run's Job if one exists that has not failed and is not being deleted."""
        run = f"{RUN}={self._request.execution.id}"
        for job in (await self._api.get(f"{self._batch}/jobs", labelSelector=run))["items"]:
            if "deletionTimestamp" not in job["metadata"] and _ended(job)[0] != "Failed":
                return Known(job["metadata"]["name"], job["metadata"]["uid"], is_left=True)
        return None

    async def start(self) -> Known:
        """Create the attempt's Job, or adopt an existing Job with the same name."""
        name = name_of(self._request.execution)
        job = job_of(await self._template(), self._options, self._request, name)
        try:
            created = await self._api.create(f"{self._batch}/jobs", job)
        except Exists:
            created = await self._api.get(f"{self._batch}/jobs/{name}")
        return Known(name, created["metadata"]["uid"])

    async def _template(self) -> Json:
        if self._options.manifest:
            return template_in(self._options.manifest)
        if not self._options.cronjob:
            return EMPTY
        cronjob = await self._api.get(f"{self._batch}/cronjobs/{self._options.cronjob}")
        template: Json = cronjob["spec"]["jobTemplate"]
        return template

    async def outcome(self, handle: Known) -> Reply:
        """Wait for the Job to finish, and return its output or raise `Refusal`."""
        self.is_there = True
        self._detail["job"] = f"{self._options.space}/{handle.name}"
        reading = asyncio.create_task(self._accompany(handle))
        try:
            end, end_reason = await self._end(handle.name)
        except Refusal as refusal:  # such as an expired token; the next attempt finds the Job again
            # the API's status code is not the Job's exit status
            reply = refusal.reply._replace(status_code=0)
            raise Refusal(
                f"the Kubernetes Job may still be running, but cannot be watched: {refusal}",
                reply,
                is_doubtful=True,
            ) from None
        finally:
            reading.cancel()
        if not end and handle.is_left:  # the earlier attempt that created it has just deleted it
            replacement = await self.start()
            handle.name, handle.uid, handle.is_left = replacement.name, replacement.uid, False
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
        if failed is None or end_reason.startswith(LATE):
            reason = "; ".join(filter(None, (end_reason, waited_for)))
            raise Refusal(reason, self.so_far(), is_doubtful=True)
        raise Refusal(failed.fault, self.so_far(failed.exit_status), is_doubtful=True)

    async def stop(self, handle: Known) -> None:
        """Record the pods' status for diagnosis, then delete the Job."""
        with suppress(ConnectionError, Refusal, TimeoutError):
            async with asyncio.timeout(WHY_S):
                await self._look(handle)
        await self._api.delete(f"{self._batch}/jobs/{handle.name}")

    def so_far(self, exit_status: int = 0) -> Reply:
        """Mark the Job as finished, and return its pods' output."""
        self.is_over = True
        return Reply(self._output.over(), exit_status, self._detail)

    def _step_output(self) -> str:
        """Return the newest pod's log, into which Kubernetes merges standard error."""
        pod = self._pods[0]
        return self._logs.get((pod.name, pod.container, pod.starts), StdoutBuffer(())).step_output()

    async def _end(self, name: str) -> tuple[str, str]:
        """Wait until a Job has finished, and return its final condition and the reason."""
        jobs_path = f"{self._batch}/jobs"
        while True:
            try:
                job = await self._api.get(f"{jobs_path}/{name}")
            except NotFound:
                return "", "the Kubernetes Job was deleted before its result could be read"
            if not _ended(job)[0]:
                changed = await self._api.changed(
                    jobs_path,
                    job,
                    lambda updated: bool(_ended(updated)[0]),
                    fieldSelector=_named(name),
                )
                job = changed or job
            if (end := _ended(job))[0]:
                return end

    async def _accompany(self, job: Known) -> None:
        """Stream the output and pending reasons of a Job's pods, until cancelled."""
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
            except Refusal as refusal:  # RBAC forbids reading pods, so only the Job is visible
                self._detail["pods"] = str(refusal)
                return

    async def _look(self, job: Known) -> Json:
        """Fetch the current status of a Job's pods, and report why they are pending."""
        listed = await self._api.get(f"{self._core}/pods", labelSelector=_of(job))
        newest = sorted(listed["items"], key=_created, reverse=True)
        self._pods = [pod_of(item) for item in newest]
        waits_for = next((pod.waits_for for pod in self._pods if pod.waits_for), "")
        if not self._pods:
            waits_for = await self._warning(job)
        if waits_for and waits_for != self.waits_for:
            self._show(f"{waits_for}\n")
        self.waits_for = waits_for
        return listed

    async def _take_logs(self, *, is_over: bool = False) -> None:
        """Read the logs of the Job's started pods until they end."""
        for pod in reversed(self._pods):
            if pod.starts:
                self._detail["pod"] = pod.name
                try:
                    await self._take_log(pod, is_over=is_over)
                except Refusal as refusal:  # RBAC forbids it, or the log was lost with its node
                    self._detail["log"] = str(refusal)

    async def _take_log(self, pod: Pod, *, is_over: bool) -> None:
        """Read a container's log, skipping the part that has already been read.

        A broken stream is not always reported, so each log is read once more after the Job has
        finished.
        """
        key = pod.name, pod.container, pod.starts
        if key in self._whole and not is_over:
            return
        skip = self._read.get(key, 0)
        params = {"container": pod.container} | ({} if is_over else {"follow": "true"})
        async for data in self._api.text(f"{self._core}/pods/{pod.name}/log", **params):
            new = data[skip:]
            skip -= len(data) - len(new)
            if new:
                self._read[key] = self._read.get(key, 0) + len(new)
                self._output.data_received(new)
                if self._request.execution.captures_output:
                    secrets = self._request.secrets.values()
                    self._logs.setdefault(key, StdoutBuffer(secrets)).add(new)
        self._whole.add(key)

    async def _warning(self, job: Known) -> str:
        """Return why a Job has no pods, such as an exceeded quota or missing service account."""
        about = f"involvedObject.uid={job.uid},type=Warning"
        try:
            events = (await self._api.get(f"{self._core}/events", fieldSelector=about))["items"]
        except Refusal:  # RBAC forbids reading events
            return ""
        # Remove the pod name, which differs on every try.
        return re.sub(f' "{re.escape(job.name)}-[a-z0-9]+"', "", said(events[-1])) if events else ""


def _ended(job: Json) -> tuple[str, str]:
    """Return a Job's final condition, `Complete` or `Failed`, and why. Empty if unfinished."""
    for condition in job.get("status", {}).get("conditions") or ():
        if condition["type"] in ("Complete", "Failed") and condition["status"] == "True":
            return condition["type"], said(condition)
    return "", ""


def _created(pod: Json) -> str:
    return str(pod["metadata"]["creationTimestamp"])


def _named(name: str) -> str:
    return f"metadata.name={name}"


def _of(job: Known) -> str:
    """Return the label selector for a Job's pods, by UID because names can be reused."""
    return f"controller-uid={job.uid}"
