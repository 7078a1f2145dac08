"""The `cloudrun` protocol, which runs a Google Cloud Run job and waits for it to end.

After a leader change, the new leader finds the execution and keeps following it.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import suppress
from typing import Any, Final, TypeAlias
from urllib.parse import quote

import msgspec

from engine.core.clock import SECOND_US, Clock
from engine.core.errors import ChronosError
from engine.dispatch.api import NOT_CONNECTED, Api, ApiCarrier
from engine.dispatch.commands.order import order_of
from engine.dispatch.credentials.grants import NoToken
from engine.dispatch.credentials.tokens import TokenCache
from engine.dispatch.dispatcher import MaySend, Request, WorkerLimits, dispatchers
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.http.recording import PERMANENT_STATUS_CODES
from engine.dispatch.http.response_headers import parse_response_metadata, retry_after_wait_us
from engine.dispatch.reactor import Reactor
from engine.dispatch.remote_work import RemoteWork, run_remote_work
from engine.dispatch.replies import NotSent, Refusal, Reply
from engine.dispatch.secrets.substitution import renewed
from engine.model.connection import Connection
from engine.model.egress import EgressPolicy
from engine.model.jobs.job import Guarantee
from engine.model.targets.cloudrun import CloudRun as Options

RESPONSE_TIMEOUT_S: Final = 30.0
POLL_INTERVAL_S, POLL_INTERVAL_S_MAX = 1.0, 15.0
POLL_INTERVAL_RATIO: Final = 0.1
"""The polling interval as a fraction of the time that an execution has been running."""
PAGE: Final = 50
REFUSED, BUSY = 401, 429
GOOGLE: Final = "google"
STATIC_TOKEN_AUTH: Final = ("bearer", "password")
"""Authentication types in which the connection's password is itself the token."""
RUN: Final = "CHRONOS_EXECUTION_ID"
"""The variable that links a Cloud Run execution to its run, as Cloud Run picks the name."""
SUCCEEDED, FAILED = "CONDITION_SUCCEEDED", "CONDITION_FAILED"
CANCELLED_REASONS: Final = ("CANCELLING", "CANCELLED", "DELETED")
"""Reasons that mark an execution as stopped. CANCELLING may last a few seconds."""

Json: TypeAlias = Mapping[str, Any]
_encode = msgspec.json.Encoder().encode


class LeadershipInDoubt(ChronosError):
    """A request was not sent because another node may have become the leader."""


class CloudRunClient:
    """Client for the Cloud Run jobs API, using one connection's credentials."""

    def __init__(
        self,
        api: Api,
        tokens: TokenCache,
        clock: Clock,
        may_send: MaySend,
        is_leaving: Callable[[], bool],
    ):
        self._api = api
        self._clock = clock
        self._tokens = tokens
        self._may_send = may_send
        self._is_leaving = is_leaving

    @property
    def is_open(self) -> bool:
        """Whether the client is still usable."""
        return self._api.is_open

    async def send(self, options: Options, _headers: dict[str, str], request: Request) -> Reply:
        """Run a Cloud Run job and wait for its execution to end."""
        work = Execution(self, options, request)
        return await run_remote_work(work, request.execution, self._is_leaving)

    async def call_api(
        self, reach: EgressPolicy | None, method: str, path: str, body: Json | None
    ) -> Json:
        """Call the Cloud Run API and return the decoded response.

        Raises:
            Refusal: the API rejected the request.
            LeadershipInDoubt: the request would change something, and this node may no longer be
                the leader.
            Exception: any other error means that the API did not respond or is unavailable.
        """
        url, content = self._api.server.at(f"/v2/{path}"), b"" if body is None else _encode(body)
        token = await self._token(reach)
        if body is not None and not self._may_send():
            raise LeadershipInDoubt(
                "the request was not sent: this node is no longer sure that it is the leader"
            )
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        response = await self._api.call(method, url, headers, content)
        if response.status == REFUSED and self._api.server.auth == GOOGLE:
            self._tokens.refuse((self._api.server, reach), token)
            headers["Authorization"] = f"Bearer {await self._token(reach)}"
            response = await self._api.call(method, url, headers, content)
        if response.is_good:
            return response.body
        status = response.status
        reason = f"HTTP {status}: {response.reason}" if response.reason else f"HTTP {status}"
        if status >= 500:
            raise ConnectionError(reason)
        raise Refusal(
            reason,
            Reply(response.content, status),
            is_final=status in PERMANENT_STATUS_CODES,
            wait_us=retry_after_wait_us(
                parse_response_metadata(response.headers), self._clock.now_us()
            ),
        )

    async def _token(self, reach: EgressPolicy | None) -> str:
        """Return the bearer token for the connection, fetching one if necessary.

        Raises:
            NoToken: no token could be obtained.
        """
        server = self._api.server
        if server.auth != GOOGLE:
            return (await renewed(server)).password
        if token := self._tokens.cached_token((server, reach)):
            return token
        future: asyncio.Future[tuple[str, str]] = asyncio.get_running_loop().create_future()

        def hear(text: str, fault: str) -> None:
            if not future.done():  # otherwise the attempt has already ended
                future.set_result((text, fault))

        self._tokens.find((server, reach), hear)
        token, error = await future
        if not token:
            raise NoToken(f"could not get a Google access token: {error}")
        return token

    async def close(self) -> None:
        await self._api.close()


class Execution(RemoteWork[str]):
    """The Cloud Run execution of one attempt. Its handle is its full resource name."""

    def __init__(self, client: CloudRunClient, options: Options, request: Request):
        self._client = client
        self._options = options
        self._request = request
        self._start_requested = False

    async def _call_api(self, method: str, path: str, body: Json | None = None) -> Json:
        return await self._client.call_api(self._request.reach, method, path, body)

    async def find(self) -> str | None:
        """Return the name of this run's running or successful execution, or None."""
        marker = {"name": RUN, "value": self._request.execution.id}
        async for execution in self._paginate(f"{self._options.job}/executions", "executions"):
            containers = execution.get("template", {}).get("containers", ())
            is_ours = any(marker in container.get("env", ()) for container in containers)
            end = _completion_condition(execution)
            is_lost = end.get("state") == FAILED or end.get("executionReason") in CANCELLED_REASONS
            if is_ours and not is_lost:
                return str(execution["name"])
        return None

    async def start(self) -> str:
        """Start the execution. If an earlier request got no response, look for it first."""
        if self._start_requested:
            if (existing := await self.find()) is not None:
                return existing
            if self._request.job.spec.guarantee is Guarantee.AT_MOST_ONCE:
                raise Refusal(
                    "Cloud Run did not confirm whether the execution started", is_doubtful=True
                )
        self._start_requested = True
        try:
            operation = await self._call_api("POST", f"{self._options.job}:run", self._overrides())
        except NOT_CONNECTED as error:
            raise NotSent(f"could not connect to the Cloud Run API: {error}") from None
        except (LeadershipInDoubt, NoToken) as error:
            raise NotSent(str(error)) from None
        return str(operation["metadata"]["name"])

    def _overrides(self) -> Json:
        options = self._options
        variables = options.env | order_of(self._request).variables()
        container = {
            "name": options.container,
            "args": options.args,
            "env": [{"name": name, "value": value} for name, value in variables.items()],
        }
        overrides = {
            "containerOverrides": [{name: value for name, value in container.items() if value}],
            "taskCount": options.tasks,
        }
        return {"overrides": {name: value for name, value in overrides.items() if value}}

    async def outcome(self, handle: str) -> Reply:
        """Poll the execution until it ends, and return its result or raise `Refusal`."""
        loop = asyncio.get_running_loop()
        began = loop.time()
        while True:
            retry_after_s = 0.0
            try:
                execution = await self._call_api("GET", handle)
            except Refusal as refusal:
                if refusal.reply.status_code != BUSY:
                    reason = (
                        f"{handle.rpartition('/')[2]} started, but checking its status "
                        f"failed: {refusal}"
                    )
                    raise Refusal(reason, is_final=refusal.is_final, is_doubtful=True) from None
                retry_after_s = refusal.wait_us / SECOND_US
            else:
                end = _completion_condition(execution)
                message = str(end.get("message", ""))
                detail = {
                    "execution": handle.rpartition("/")[2],
                    "log": execution.get("logUri", ""),
                }
                if end.get("state") == SUCCEEDED:
                    return Reply(message, detail=detail)
                if end.get("state") == FAILED:
                    reason = (
                        await self._first_task_error(handle) or message or "the execution failed"
                    )
                    raise Refusal(reason, Reply(message, detail=detail))
            interval_s = max(POLL_INTERVAL_S, POLL_INTERVAL_RATIO * (loop.time() - began))
            await asyncio.sleep(max(min(interval_s, POLL_INTERVAL_S_MAX), retry_after_s))

    async def _first_task_error(self, handle: str) -> str:
        """Describe the first failed task of an execution, or return "" if none gives a reason."""
        with suppress(Refusal):  # permission to run a job does not include listing its tasks
            async for task in self._paginate(f"{handle}/tasks", "tasks"):
                result = task.get("lastAttemptResult", {})
                status, code = result.get("status", {}), result.get("exitCode")
                if code or status.get("code"):
                    ended = f"exit code {code}" if code else ""
                    description = ": ".join(filter(None, (ended, str(status.get("message", "")))))
                    return f"task {task.get('index', 0)} failed: {description}"
        return ""

    async def stop(self, handle: str) -> None:
        """Cancel the Cloud Run execution."""
        await self._call_api("POST", f"{handle}:cancel", {})

    async def _paginate(self, path: str, field: str) -> AsyncIterator[Json]:
        """Yield the items from all pages of a Cloud Run list request."""
        token = ""
        while True:
            page = f"{path}?pageSize={PAGE}&pageToken={quote(token, safe='')}"
            response = await self._call_api("GET", page)
            for item in response.get(field, ()):
                yield item
            if not (token := response.get("nextPageToken", "")):
                return


@dispatchers.register("cloudrun")
class CloudRunDispatcher(ApiCarrier[Options]):
    """Dispatcher that runs Google Cloud Run jobs."""

    def __init__(
        self,
        reactor: Reactor,
        limits: WorkerLimits,
        clock: Clock,
        may_send: MaySend,
        settings: HttpSettings | None = None,
    ):
        super().__init__(reactor, limits, clock, may_send, settings)
        self._tokens = TokenCache(self._order, clock, self.network.token)

    def _order(self, action: Callable[[], None]) -> None:
        with suppress(RuntimeError):  # the node has stopped in the meantime
            self._loop.call_soon_threadsafe(action)

    async def connect(self, server: Connection) -> CloudRunClient:
        """Create a Cloud Run client, which authenticates on its first call."""
        if server.auth != GOOGLE and not (server.auth in STATIC_TOKEN_AUTH and server.password):
            raise ValueError("the connection has no Google credentials; set auth: google")
        api = self.api(server, RESPONSE_TIMEOUT_S)
        return CloudRunClient(
            api, self._tokens, self.clock, self._may_send, lambda: self.is_leaving
        )

    async def leave(self) -> None:
        """Stop fetching tokens and close all clients."""
        self._tokens.close()
        await super().leave()


def _completion_condition(execution: Json) -> Json:
    """Return an execution's `Completed` condition, or an empty mapping if it has none."""
    conditions = execution.get("conditions", ())
    return next((condition for condition in conditions if condition.get("type") == "Completed"), {})
