"""The Kubernetes Job of an attempt that runs a command with code and files."""

from __future__ import annotations

import asyncio
import os
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import aclosing, suppress
from http import HTTPStatus
from typing import Final

from engine.core.waiting import wait_for_event
from engine.dispatch.commands.shells import closed_pipe_hint
from engine.dispatch.dispatcher import MaySend, Request
from engine.dispatch.protocols.kubernetes import workspace_pod
from engine.dispatch.protocols.kubernetes.informer import Cluster
from engine.dispatch.protocols.kubernetes.pod_exec import ScriptFailed, run_script
from engine.dispatch.protocols.kubernetes.pods import Pod
from engine.dispatch.protocols.kubernetes.run import KubernetesRun
from engine.dispatch.remote.work import Throttled
from engine.dispatch.remote.workspace import RemoteWorkspace
from engine.dispatch.replies import Refusal, Reply
from engine.logs.writer import LogWriter
from engine.model.targets.kubernetes import HOLDER, Json, containers_of

JOB_END_S: Final = 15.0
"""How long a Job may take to end once its files are stored. An injected container may never end."""
RECEIPT_BYTES_MAX: Final = 16 << 20
_RBAC_HINT: Final = "give the connection's account get and create on pods/exec"


class WorkspaceRun(KubernetesRun):
    """A Job whose result is that of its command. Only its first pod ever gets a workspace."""

    workspace: RemoteWorkspace

    def __init__(
        self,
        cluster: Cluster,
        request: Request,
        may_send: MaySend,
        log: LogWriter,
        workspace: RemoteWorkspace,
    ):
        super().__init__(cluster, request, may_send, log)
        self.workspace = workspace
        self._is_supplied = False
        self._halted_s: float | None = None
        # A watch and a direct read can overtake each other, so these two only grow.
        self._started: set[str] = set()
        self._exits: dict[str, int] = {}

    async def start(self) -> None:
        await self.workspace.upload("")  # no Job is created if an upstream file is missing
        await super().start()

    def _manifest(self, template: Json) -> Json:
        job = super()._manifest(template)
        workspace_pod.add_workspace(job)
        return job

    # ---- observing -------------------------------------------------------------------------------

    @property
    def _pod(self) -> Pod | None:
        return next(iter(self._sorted_pods()), None)

    @property
    def _main(self) -> str:
        return str(next(containers_of(self._job))["name"])

    def _on_pod(self, resource: Json, is_deleted: bool) -> None:
        super()._on_pod(resource, is_deleted)
        if self._pod:
            self._started |= self._pod.running
            self._exits |= self._pod.exits

    def _is_running(self, container: str) -> bool:
        pod = self._pod
        return bool(pod and pod.is_active and container in self._started - self._exits.keys())

    async def has_ended(self, *, is_cached: bool) -> bool:
        """Return whether the command has ended. Its Job goes on until the files are fetched."""
        run = self.request.execution.id
        if not (is_cached and any(self._pod_informer.is_watching(run, uid) for uid in self._pods)):
            await self._read_pods()
        return self._main in self._exits or await self._has_job_ended(is_cached=is_cached)

    # ---- copying ---------------------------------------------------------------------------------

    def _run(
        self, script: str, stdin: AsyncIterator[bytes] | None = None, container: str = HOLDER
    ) -> AsyncGenerator[bytes]:
        assert self._pod is not None
        return run_script(
            self._api, f"{self._core}/pods/{self._pod.name}", container, script, stdin
        )

    async def _output_of(
        self, script: str, stdin: AsyncIterator[bytes] | None = None, container: str = HOLDER
    ) -> bytes:
        return await _joined(self._run(script, stdin, container))

    async def supply(self) -> None:
        if self._is_supplied:
            return
        if self._pods_error and self.request.execution.lease:
            raise Refusal(self._pods_error)  # it is tracked again with new credentials
        if self._pods_error or HOLDER in self._exits:
            self._fail_supply(self._pods_error or f"its container {HOLDER} has ended")
        try:
            if self._is_running(HOLDER):
                await self._copy_in()
        except ScriptFailed as failure:
            self._fail_supply(f"{failure}; the image needs sh, head and tar")
        except Refusal as refusal:
            is_forbidden = refusal.reply.status_code == HTTPStatus.FORBIDDEN
            is_expired = refusal.reply.status_code == HTTPStatus.UNAUTHORIZED
            if is_expired or (is_forbidden and self.request.execution.lease):
                raise  # the command may be running, so it is tracked again with new credentials
            self._fail_supply(f"{refusal}; {_RBAC_HINT}" if is_forbidden else str(refusal))

    def _fail_supply(self, reason: str) -> None:
        self.fatal_error = f"the workspace could not be copied into the pod: {reason}"

    async def _copy_in(self) -> None:
        if not await self._output_of(workspace_pod.HAS_WORKSPACE):
            name = f"incoming-{os.urandom(8).hex()}"
            upload = await self.workspace.upload(name)
            if not self._may_send():
                raise Throttled("this node is not sure that it is still the leader")
            await self._output_of(workspace_pod.unpack_script(upload.size, name), upload.chunks())
        self._is_supplied = True

    async def halt(self) -> bool:
        now_s = asyncio.get_running_loop().time()
        if await self.has_ended(is_cached=True) or not self._is_running(self._main):
            return True
        if self._halted_s is None:
            with suppress(Refusal):  # it has just ended, or else the Job's deletion ends it
                if not await self._output_of(workspace_pod.TERMINATE, container=self._main):
                    return True  # it is still waiting for its workspace
            self._halted_s = now_s
        return now_s - self._halted_s >= self.grace_s

    async def fetch_files(self) -> None:
        await self._read_pods()
        has_exited = self._main in self._exits
        if not (has_exited or self._is_running(self._main)):  # the command has never started
            raise Refusal("its pod is gone, or has never started")
        if self.workspace.results is None:  # otherwise, only the release has failed
            await self._copy_out(may_change=not has_exited)
        if has_exited and self._is_running(HOLDER):
            await self._release()

    async def _copy_out(self, *, may_change: bool) -> None:
        if self._exits.get(HOLDER) == 0:  # an earlier leader has stored the files
            await self.workspace.restore(await self._read_receipt(), self.name)
            return
        if not self._is_running(HOLDER):
            raise Refusal("its pod was ended before that")
        script = workspace_pod.pack_script(may_change=may_change)
        try:
            await self.workspace.store(
                lambda: self._run(script),
                self._secrets,
                has_succeeded=self._exits.get(self._main) == 0,
            )
        except Refusal as refusal:
            # An earlier leader may just have released the pod, which the next try then sees.
            await self._wait_for_change()
            if self._is_running(HOLDER):
                raise
            raise ConnectionError(str(refusal)) from None

    async def _wait_for_change(self) -> None:
        self.changed.clear()
        await wait_for_event(self.changed, 2.0)

    async def _release(self) -> None:
        """Let the pod end. Its log then has the results, in case the leader changes."""
        receipt = (await self.workspace.receipt(self.name) + "\n").encode()
        with suppress(Refusal):  # the container may end before the script, or the Job is deleted
            await self._output_of(workspace_pod.release_script(len(receipt)), _once(receipt))

    async def _read_receipt(self) -> str:
        assert self._pod is not None
        path = f"{self._core}/pods/{self._pod.name}/log"
        log = self._api.log(path, {"container": HOLDER}, follows=False)
        return (await _joined(log)).decode(errors="replace").strip()

    # ---- ending ----------------------------------------------------------------------------------

    async def read_output(self) -> None:
        await super().read_output()
        with suppress(TimeoutError):
            async with asyncio.timeout(JOB_END_S if self.workspace.results else 0):
                while not await self._has_job_ended(is_cached=True):
                    await self._wait_for_change()
        # A retry must not adopt this Job, and its pod must not go on holding resources.
        if not (self.workspace.results and await self._has_job_ended(is_cached=True)):
            await self._api.delete(f"{self._batch}/jobs/{self.name}")

    async def result(self) -> Reply:
        if (pod := self._pod) is None or (status := self._exits.get(self._main)) is None:
            return await super().result()
        self._note_unread_log()
        reply = self.current_reply()._replace(status_code=status)
        if status == 0:
            return reply
        self.has_failed_by_itself = status < 128 and not pod.is_evicted
        error = pod.error or f"exit status {status}"
        hint = closed_pipe_hint(self._options.run, status, str(reply.text))
        raise Refusal(f"{error}; {hint}" if hint else error, reply, is_doubtful=True)


async def _once(data: bytes) -> AsyncIterator[bytes]:
    yield data


async def _joined(stream: AsyncGenerator[bytes]) -> bytes:
    data = bytearray()
    async with aclosing(stream):
        async for part in stream:
            if len(data := data + part) > RECEIPT_BYTES_MAX:
                raise Refusal("the pod has sent more than was requested")
    return bytes(data)
