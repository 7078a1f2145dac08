"""The Kubernetes Job of one attempt."""

from __future__ import annotations

import asyncio
import re
from contextlib import ExitStack, suppress
from typing import Final

from engine.core.clock import SECOND_US
from engine.dispatch.commands.output import Output
from engine.dispatch.commands.output_file import with_output_file
from engine.dispatch.dispatcher import MaySend, Request
from engine.dispatch.protocols.kubernetes.api import AlreadyExists, NotFound
from engine.dispatch.protocols.kubernetes.informer import Cluster
from engine.dispatch.protocols.kubernetes.job import (
    EMPTY,
    RUN,
    environment_of,
    inherited_fields,
    job_manifest,
)
from engine.dispatch.protocols.kubernetes.logs import PodLogs
from engine.dispatch.protocols.kubernetes.pods import (
    TERMINATION_MESSAGE_BYTES,
    Pod,
    describe_condition,
    pod_of,
)
from engine.dispatch.remote.log import CUT_NOTICE, CUT_WARNING
from engine.dispatch.remote.work import RemoteWork, Throttled, Vanished
from engine.dispatch.replies import Refusal, Reply
from engine.dispatch.secrets.redactor import redact, secrets_of
from engine.logs.writer import LogWriter
from engine.model.targets.kubernetes import Json, Kubernetes, containers_of, template_in

DIAGNOSIS_S: Final = 5.0
"""How long reading a log may delay the deletion of its Job."""
EVENTS_INTERVAL_S, EVENTS_INTERVAL_S_MAX = 2.0, 60.0
DEADLINE_EXCEEDED: Final = "DeadlineExceeded"
"""The Job failure reason that means Kubernetes killed the pods, whatever they report."""


class KubernetesRun(RemoteWork):
    """The Kubernetes Job of one attempt. It remembers the last state of deleted objects.

    Args:
        log: receives the pods' output as it arrives, and the reasons why they are pending.
    """

    def __init__(self, cluster: Cluster, request: Request, may_send: MaySend, log: LogWriter):
        super().__init__(request, may_send)
        assert isinstance(request.options, Kubernetes)
        self._options = options = request.options
        self._namespace = namespace = options.effective_namespace
        if not options.has_valid_namespace:  # it becomes part of the API's paths
            reason = f"the manifest's namespace {namespace[:60]!r} is not a valid name"
            raise Refusal(reason, is_final=True)
        self._cluster, self._api, self._log = cluster, cluster.api, log
        self._core = f"api/v1/namespaces/{namespace}"
        self._batch = f"apis/batch/v1/namespaces/{namespace}"
        self._job_informer = cluster.informer(f"{self._batch}/jobs")
        self._pod_informer = cluster.informer(f"{self._core}/pods")
        self._open_logs({})
        self._listeners = ExitStack()
        self._job: Json = {}
        self._pods: dict[str, Pod] = {}
        self._is_gone = self._saw_deletion = self._is_read = False
        self._pods_error = ""

    def _open_logs(self, job: Json) -> None:
        options = self._options
        written = environment_of(options.manifest and template_in(options.manifest), options.env)
        self._secrets = tuple(self.secrets(written, environment_of(job, {})))
        self._output = Output(
            options.output,
            self._log,
            self._secrets,
            hides_tokens=self.request.execution.captures_output,
        )
        self._logs = PodLogs(self._cluster, f"{self._core}/pods", self.request, self._output)

    # ---- finding and starting --------------------------------------------------------------------

    async def find(self) -> bool:
        with suppress(NotFound):
            job = await self._api.get(f"{self._batch}/jobs/{self.name}")
            if _is_deleting(job) and not (self.request.execution.lease or self.may_exist):
                raise Throttled("the Job of an earlier attempt is still being deleted")
            self._track(job)
            return True
        if self.request.execution.failures:
            selector = f"{RUN}={self.request.execution.id}"
            listed = await self._api.get(f"{self._batch}/jobs", labelSelector=selector)
            for job in listed["items"]:
                end = "Deleted" if _is_deleting(job) else _completion(job)[0]
                if self.may_adopt(is_running=not end, has_succeeded=end == "Complete"):
                    self._track(job)
                    return True
        return False

    async def start(self) -> None:
        job = self._manifest(await self._template())
        try:
            async with self._cluster.creations:
                self._track(await self.send_start(self._api.create(f"{self._batch}/jobs", job)))
        except AlreadyExists:
            self.may_exist = True
            raise Throttled("the Job already exists") from None  # the next round finds it

    def _manifest(self, template: Json) -> Json:
        return job_manifest(template, self._options, self.request, self.name)

    async def _template(self) -> Json:
        if self._options.manifest:
            return template_in(self._options.manifest)
        if not self._options.cronjob:
            return EMPTY
        cronjob = await self._api.get(f"{self._batch}/cronjobs/{self._options.cronjob}")
        template: Json = cronjob["spec"]["jobTemplate"]
        return template

    def _track(self, job: Json) -> None:
        self._job, spec, run = job, job["spec"], self.request.execution.id
        self.name, self.created = job["metadata"]["name"], job["metadata"]["creationTimestamp"]
        self.grace_s = spec["template"]["spec"].get("terminationGracePeriodSeconds", 0)
        if "activeDeadlineSeconds" in inherited_fields(job):
            self.timeout_us = spec["activeDeadlineSeconds"] * SECOND_US
        self._open_logs(job)
        self._listeners.enter_context(self._job_informer.listen(run, self._on_job))
        self._listeners.enter_context(self._pod_informer.listen(run, self._on_pod))

    async def close(self) -> None:
        self._listeners.close()

    # ---- observing -------------------------------------------------------------------------------

    @property
    def _uid(self) -> str:
        return str(self._job["metadata"]["uid"])

    def _on_job(self, job: Json, is_deleted: bool) -> None:
        if job["metadata"]["uid"] == self._uid:
            if not _completion(self._job)[0]:  # a watch can be behind a direct read
                self._job = job
            self._is_gone |= is_deleted
            self._saw_deletion |= is_deleted or _is_deleting(job)
            self.changed.set()

    def _on_pod(self, resource: Json, is_deleted: bool) -> None:
        metadata = resource["metadata"]
        if metadata["labels"].get("controller-uid") != self._uid:
            return
        pod = pod_of(resource, next(containers_of(self._job))["name"])
        known = self._pods.get(metadata["uid"])
        if known and not known.is_active:
            pod = known
        self._pods[metadata["uid"]] = pod.deleted() if is_deleted else pod
        self.fatal_error = self.fatal_error or pod.fatal_error
        if pod.is_active and not _is_deleting(resource):
            self._note_wait(pod.waits_for)
        self.changed.set()
        self._logs.changed.set()

    def _note_wait(self, reason: str) -> None:
        if reason and reason != self.waits_for:
            self._log.notice(redact(reason, (*secrets_of(self.request), *self.request.sensitive)))
        self.waits_for = reason

    def _sorted_pods(self) -> list[Pod]:
        return sorted(self._pods.values(), key=lambda pod: pod.created)

    @property
    def _has_active_pods(self) -> bool:
        return any(pod.is_active for pod in self._pods.values())

    @property
    def _is_watched(self) -> bool:
        return self._job_informer.is_watching(self.request.execution.id, self._uid)

    async def has_ended(self, *, is_cached: bool) -> bool:
        return await self._has_job_ended(is_cached=is_cached)

    async def _has_job_ended(self, *, is_cached: bool) -> bool:
        if not (self._is_gone or _completion(self._job)[0]):
            if not (is_cached and self._is_watched):
                await self._read_job()
            if not (self._is_gone or _completion(self._job)[0]):
                return False
        if self._has_active_pods:  # a Job can fail or be deleted before its pods have ended
            await self._read_pods()
        return not self._has_active_pods

    async def _read_job(self) -> None:
        try:
            job = await self._api.get(f"{self._batch}/jobs/{self.name}")
        except NotFound:
            self._is_gone = True
            return
        self._is_gone |= job["metadata"]["uid"] != self._uid
        if not self._is_gone:
            self._job = job
            self._saw_deletion |= _is_deleting(job)

    async def _read_pods(self) -> None:
        query, was_changed = {"labelSelector": f"controller-uid={self._uid}"}, self.changed.is_set()
        known = set(self._pods)  # the watch may report a pod that is newer than the list
        try:
            pods = (await self._api.get(f"{self._core}/pods", **query))["items"]
        except Refusal as refusal:  # RBAC forbids reading pods, so only the Job is visible
            pods, self._pods_error = [], str(refusal)
        for pod in pods:
            self._on_pod(pod, False)
        for uid in known - {pod["metadata"]["uid"] for pod in pods}:
            self._pods[uid] = self._pods[uid].deleted()
        if not was_changed:  # a check must not cause the next one
            self.changed.clear()

    async def follow(self) -> None:
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._logs.follow(self._sorted_pods))
            tasks.create_task(self._explain_missing_pods())

    async def _explain_missing_pods(self) -> None:
        """Show why the Job has no pod, such as an exceeded quota or a missing service account."""
        interval_s, selector = EVENTS_INTERVAL_S, f"involvedObject.uid={self._uid},type=Warning"
        while not self._pods:
            await asyncio.sleep(interval_s)
            interval_s = min(2 * interval_s, EVENTS_INTERVAL_S_MAX)
            with suppress(ConnectionError, Refusal):
                async with self._cluster.background:
                    if self._pods:
                        return
                    events = await self._api.get(f"{self._core}/events", fieldSelector=selector)
                if events["items"] and not self._pods:
                    # The pod's name differs on every try.
                    warning = describe_condition(events["items"][-1])
                    self._note_wait(re.sub(f' "{re.escape(self.name)}-[a-z0-9]+"', "", warning))

    # ---- ending ----------------------------------------------------------------------------------

    async def stop(self) -> bool:
        if not (self._saw_deletion or self._is_gone):
            unseen = [pod for pod in self._sorted_pods() if pod.name != self._logs.streamed_pod]
            with suppress(ConnectionError, TimeoutError):
                await asyncio.wait_for(self._logs.read(unseen), DIAGNOSIS_S)
            await self._api.delete(f"{self._batch}/jobs/{self.name}")
            self._saw_deletion = True
        if not (self._is_gone or self._is_watched):
            await self._read_job()
        self.has_exited_cleanly = bool(self._pods) and not any(
            pod.is_active or pod.error for pod in self._pods.values()
        )
        return self._is_gone and await self._has_job_ended(is_cached=True)

    @property
    def output_bytes(self) -> int:
        return self._output.written

    async def read_output(self) -> None:
        status = self._job.get("status", {})
        if len(self._pods) < status.get("succeeded", 0) + status.get("failed", 0):
            await self._read_pods()
        await self._logs.read(self._sorted_pods())
        self._is_read = True
        if self._was_interrupted:  # a retry must not take it for a success
            await self._api.delete(f"{self._batch}/jobs/{self.name}")

    @property
    def _was_interrupted(self) -> bool:
        """Whether the Job is complete only because its evicted pod exited with 0 at once.

        Kubernetes counts a slower one as failed, unless the Job asks to wait for its result.
        """
        pods, waits = self._pods.values(), self._job["spec"].get("podReplacementPolicy") == "Failed"
        is_evicted = bool(pods) and all(pod.is_evicted for pod in pods)
        return (
            is_evicted
            and not waits
            and _completion(self._job)[0] == "Complete"
            and not self._job["status"].get("failed")
        )

    async def result(self) -> Reply:
        (end, reason), pods = _completion(self._job), self._sorted_pods()[::-1]
        if not (end or self._saw_deletion):
            raise Vanished("the Kubernetes Job was deleted before its result could be read")
        self._note_unread_log()
        reply = self.current_reply()
        if end == "Complete" and not self._was_interrupted:
            succeeded = min(pods, key=lambda pod: bool(pod.error), default=None)
            self._read_values(succeeded)
            return reply._replace(output=self._logs.step_output(succeeded))
        failed = min(
            (pod for pod in pods if pod.error), key=lambda pod: pod.is_terminated, default=None
        )
        self._read_values(failed)
        if not end:
            reason = "the Kubernetes Job was deleted before it finished"
        elif failed is None or reason.startswith(DEADLINE_EXCEEDED):
            reason = "; ".join(filter(None, (reason, self.waits_for)))
        else:
            reason, reply = failed.error, reply._replace(status_code=failed.exit_status)
            self.has_failed_by_itself = 0 < failed.exit_status < 128 and not failed.is_evicted
        raise Refusal(reason, reply, is_doubtful=True)

    def _note_unread_log(self) -> None:
        if not self._is_read:
            self._output.notice(CUT_NOTICE)
            self.report = self.report.with_warnings(CUT_WARNING)

    def _read_values(self, pod: Pod | None) -> None:
        data = pod.values.encode(errors="replace") if pod else b""
        if len(data) >= TERMINATION_MESSAGE_BYTES:
            data = data.partition(b"\n")[2]
            self.report = self.report.with_lost_outputs(
                "Kubernetes keeps only 4 KiB of CHRONOS_OUTPUT; write less, or use the option run"
            )
        secrets = (*secrets_of(self.request), *self.request.sensitive)
        self.report = with_output_file(self.report, data, secrets)

    def current_reply(self) -> Reply:
        detail = {
            "job": self._job and f"{self._namespace}/{self.name}",
            "pod": self._pods and self._sorted_pods()[-1].name,
            "pods": self._pods_error,
            "log": self._logs.error,
        }
        present = {name: value for name, value in detail.items() if value}
        return Reply(self._output.final_text(), detail=present)


def _completion(job: Json) -> tuple[str, str]:
    """Return a Job's final condition, `Complete` or `Failed`, and why. Empty if unfinished."""
    for condition in job.get("status", {}).get("conditions") or ():
        if condition["type"] in ("Complete", "Failed") and condition["status"] == "True":
            return condition["type"], describe_condition(condition)
    return "", ""


def _is_deleting(resource: Json) -> bool:
    return "deletionTimestamp" in resource["metadata"]
