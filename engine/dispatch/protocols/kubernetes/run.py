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
from engine.dispatch.protocols.kubernetes.api import WATCH_S, AlreadyExists, Api, NotFound
from engine.dispatch.protocols.kubernetes.job import EMPTY, RUN, job_manifest
from engine.dispatch.protocols.kubernetes.pods import Pod, describe_condition, pod_of
from engine.dispatch.remote_work import RETRY_DELAY_S, RemoteWork, remote_work_name
from engine.dispatch.replies import Refusal, Reply
from engine.model.targets.kubernetes import Json, template_in
from engine.model.targets.kubernetes import Kubernetes as Options
from engine.model.workflows.step_output import unavailable

_NO_LOG: Final = unavailable("could not be read from the log of its pod")
OUTPUT_DRAIN_S: Final = 3.0
"""How long the pods' status and logs are read after a Job has finished."""
DIAGNOSIS_TIMEOUT_S: Final = 2.0
"""How long the pods' status is read for diagnosis before a Job is stopped."""
POD_POLL_INTERVAL_S: Final = 2
"""How often to check for a Job's pods while it has none."""
DEADLINE_EXCEEDED: Final = "DeadlineExceeded"
"""The Job failure reason that means Kubernetes killed the pods, whatever they report."""


@dataclass
class JobHandle:
    """A Kubernetes Job's name and UID. `is_left` is set if an earlier attempt created it."""

    name: str
    uid: str
    is_left: bool = False


class KubernetesRun(RemoteWork[JobHandle]):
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
        self._output = Output(options.output, show, (*request.secrets.values(), *request.sensitive))
        self._logs: dict[tuple[str, str, int], StdoutBuffer] = {}
        """The log of each container, if a workflow step refers to the output."""
        self._core = f"api/v1/namespaces/{options.effective_namespace}"
        self._batch = f"apis/batch/v1/namespaces/{options.effective_namespace}"
        self._pods: list[Pod] = []
        self._log_offsets: dict[tuple[str, str, int], int] = {}
        """The bytes read so far from each log, by pod, container and start count."""
        self._finished_logs: set[tuple[str, str, int]] = set()
        """The logs that appear to have been read to the end."""
        self._detail: dict[str, Any] = {}
        self.is_there = False
        """Whether the Job exists in the cluster."""
        self.is_over = False
        """Whether the Job's result is known, so that a failure is not the cluster's."""
        self.waits_for = ""
        """The reason why the Job's pods are not running, if any."""

    async def find(self) -> JobHandle | None:
        """Return this run's Job if one exists that has not failed and is not being deleted."""
        run = f"{RUN}={self._request.execution.id}"
        for job in (await self._api.get(f"{self._batch}/jobs", labelSelector=run))["items"]:
            if "deletionTimestamp" not in job["metadata"] and _completion(job)[0] != "Failed":
                return JobHandle(job["metadata"]["name"], job["metadata"]["uid"], is_left=True)
        return None

    async def start(self) -> JobHandle:
        """Create the attempt's Job, or adopt an existing Job with the same name."""
        name = remote_work_name(self._request.execution)
        job = job_manifest(await self._template(), self._options, self._request, name)
        try:
            created = await self._api.create(f"{self._batch}/jobs", job)
        except AlreadyExists:
            created = await self._api.get(f"{self._batch}/jobs/{name}")
        return JobHandle(name, created["metadata"]["uid"])

    async def _template(self) -> Json:
        if self._options.manifest:
            return template_in(self._options.manifest)
        if not self._options.cronjob:
            return EMPTY
        cronjob = await self._api.get(f"{self._batch}/cronjobs/{self._options.cronjob}")
        template: Json = cronjob["spec"]["jobTemplate"]
        return template

    async def outcome(self, handle: JobHandle) -> Reply:
        """Wait for the Job to finish, and return its output or raise `Refusal`."""
        self.is_there = True
        self._detail["job"] = f"{self._options.effective_namespace}/{handle.name}"
        reading = asyncio.create_task(self._stream_pods(handle))
        try:
            end, end_reason = await self._wait_for_end(handle.name)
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
            async with asyncio.timeout(OUTPUT_DRAIN_S):
                await self._fetch_pod_status(handle)
                await self._read_logs(is_over=True)
                has_logs = bool(self._pods) and "log" not in self._detail
        if end == "Complete":
            return self.current_reply()._replace(
                output=self._step_output() if has_logs else _NO_LOG
            )
        failed = next((pod for pod in self._pods if pod.error), None)
        if failed is None or end_reason.startswith(DEADLINE_EXCEEDED):
            reason = "; ".join(filter(None, (end_reason, waited_for)))
            raise Refusal(reason, self.current_reply(), is_doubtful=True)
        raise Refusal(failed.error, self.current_reply(failed.exit_status), is_doubtful=True)

    async def stop(self, handle: JobHandle) -> None:
        """Record the pods' status for diagnosis, then delete the Job."""
        with suppress(ConnectionError, Refusal, TimeoutError):
            async with asyncio.timeout(DIAGNOSIS_TIMEOUT_S):
                await self._fetch_pod_status(handle)
        await self._api.delete(f"{self._batch}/jobs/{handle.name}")

    def current_reply(self, exit_status: int = 0) -> Reply:
        """Mark the Job as finished, and return its pods' output."""
        self.is_over = True
        return Reply(self._output.final_text(), exit_status, self._detail)

    def _step_output(self) -> str:
        """Return the newest pod's log, into which Kubernetes merges standard error."""
        pod = self._pods[0]
        return self._logs.get((pod.name, pod.container, pod.starts), StdoutBuffer(())).step_output()

    async def _wait_for_end(self, name: str) -> tuple[str, str]:
        """Wait until a Job has finished, and return its final condition and the reason."""
        jobs_path = f"{self._batch}/jobs"
        while True:
            try:
                job = await self._api.get(f"{jobs_path}/{name}")
            except NotFound:
                return "", "the Kubernetes Job was deleted before its result could be read"
            if not _completion(job)[0]:
                changed = await self._api.watch_until(
                    jobs_path,
                    job,
                    lambda updated: bool(_completion(updated)[0]),
                    fieldSelector=_name_selector(name),
                )
                job = changed or job
            if (end := _completion(job))[0]:
                return end

    async def _stream_pods(self, job: JobHandle) -> None:
        """Stream the output and pending reasons of a Job's pods, until cancelled."""
        while True:
            try:
                pods = await self._fetch_pod_status(job)
                await self._read_logs()
                within_s = WATCH_S if pods["items"] else POD_POLL_INTERVAL_S
                await self._api.watch_until(
                    f"{self._core}/pods",
                    pods,
                    lambda _: True,
                    within_s,
                    labelSelector=_pod_selector(job),
                )
            except ConnectionError:
                await asyncio.sleep(RETRY_DELAY_S)
            except Refusal as refusal:  # RBAC forbids reading pods, so only the Job is visible
                self._detail["pods"] = str(refusal)
                return

    async def _fetch_pod_status(self, job: JobHandle) -> Json:
        """Fetch the current status of a Job's pods, and report why they are pending."""
        listed = await self._api.get(f"{self._core}/pods", labelSelector=_pod_selector(job))
        newest = sorted(listed["items"], key=_created, reverse=True)
        self._pods = [pod_of(item) for item in newest]
        waits_for = next((pod.waits_for for pod in self._pods if pod.waits_for), "")
        if not self._pods:
            waits_for = await self._warning(job)
        if waits_for and waits_for != self.waits_for:
            self._show(f"{waits_for}\n")
        self.waits_for = waits_for
        return listed

    async def _read_logs(self, *, is_over: bool = False) -> None:
        """Read the logs of the Job's started pods until they end."""
        for pod in reversed(self._pods):
            if pod.starts:
                self._detail["pod"] = pod.name
                try:
                    await self._read_log(pod, is_over=is_over)
                except Refusal as refusal:  # RBAC forbids it, or the log was lost with its node
                    self._detail["log"] = str(refusal)

    async def _read_log(self, pod: Pod, *, is_over: bool) -> None:
        """Read a container's log, skipping the part that has already been read.

        A broken stream is not always reported, so each log is read once more after the Job has
        finished.
        """
        key = pod.name, pod.container, pod.starts
        if key in self._finished_logs and not is_over:
            return
        skip = self._log_offsets.get(key, 0)
        params = {"container": pod.container} | ({} if is_over else {"follow": "true"})
        async for data in self._api.text(f"{self._core}/pods/{pod.name}/log", **params):
            new = data[skip:]
            skip -= len(data) - len(new)
            if new:
                self._log_offsets[key] = self._log_offsets.get(key, 0) + len(new)
                self._output.data_received(new)
                if self._request.execution.captures_output:
                    secrets = self._request.secrets.values()
                    self._logs.setdefault(key, StdoutBuffer(secrets)).add(new)
        self._finished_logs.add(key)

    async def _warning(self, job: JobHandle) -> str:
        """Return why a Job has no pods, such as an exceeded quota or missing service account."""
        about = f"involvedObject.uid={job.uid},type=Warning"
        try:
            events = (await self._api.get(f"{self._core}/events", fieldSelector=about))["items"]
        except Refusal:  # RBAC forbids reading events
            return ""
        # Remove the pod name, which differs on every try.
        return (
            re.sub(f' "{re.escape(job.name)}-[a-z0-9]+"', "", describe_condition(events[-1]))
            if events
            else ""
        )


def _completion(job: Json) -> tuple[str, str]:
    """Return a Job's final condition, `Complete` or `Failed`, and why. Empty if unfinished."""
    for condition in job.get("status", {}).get("conditions") or ():
        if condition["type"] in ("Complete", "Failed") and condition["status"] == "True":
            return condition["type"], describe_condition(condition)
    return "", ""


def _created(pod: Json) -> str:
    return str(pod["metadata"]["creationTimestamp"])


def _name_selector(name: str) -> str:
    return f"metadata.name={name}"


def _pod_selector(job: JobHandle) -> str:
    """Return the label selector for a Job's pods, by UID because names can be reused."""
    return f"controller-uid={job.uid}"
