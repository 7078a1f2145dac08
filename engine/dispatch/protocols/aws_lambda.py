"""The `lambda` protocol, which invokes a function and records its result, error and log."""

from __future__ import annotations

import re
from base64 import b64decode, b64encode
from typing import Final
from urllib.parse import quote

import msgspec

from engine.dispatch.api import ApiCarrier
from engine.dispatch.credentials.aws import REQUEST_ID, AwsClient, check_key
from engine.dispatch.dispatcher import Request, dispatchers
from engine.dispatch.replies import Refusal, Reply
from engine.dispatch.vaults.calls import StoreResponse
from engine.model.connection import Connection
from engine.model.targets.aws_lambda import Lambda as Options

ERROR_CHARS_MAX: Final = 500
CONTEXT_BYTES_MAX: Final = 3_583
"""The largest client context that Lambda accepts, after base64 encoding."""
TRACE_HEADERS: Final = {"request_id": REQUEST_ID, "version": "x-amz-executed-version"}
"""The AWS response headers that are recorded in the trace, by their name there."""
_ARN: Final = re.compile(r"arn:[\w-]+:lambda:([a-z0-9-]+):")
_encode = msgspec.json.Encoder().encode


class LambdaClient(AwsClient):
    """Client that invokes AWS Lambda functions."""

    async def send(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        """Invoke a Lambda function, and wait for its result if the job sets `wait`."""
        sent = {"content-type": "application/json", "x-amz-invocation-type": "Event"}
        if options.wait:
            context = b64encode(_encode({"custom": headers})).decode()
            if len(context) > CONTEXT_BYTES_MAX:
                raise Refusal(
                    f"the headers make a client context of {len(context)} bytes, but Lambda "
                    f"accepts at most {CONTEXT_BYTES_MAX}; move large values to the body",
                    is_final=True,
                )
            sent |= {
                "x-amz-invocation-type": "RequestResponse",
                "x-amz-log-type": "Tail",
                "x-amz-client-context": context,
            }
        name, body = quote(options.function, safe=""), options.body.encode()
        path = f"/2015-03-31/functions/{name}/invocations"
        arn_match = _ARN.match(options.function)
        return _reply(
            await self.post_signed(path, sent, body, f"{arn_match[1]}/lambda" if arn_match else "")
        )


@dispatchers.register("lambda")
class LambdaDispatcher(ApiCarrier[Options]):
    """Dispatcher that invokes AWS Lambda functions."""

    async def connect(self, server: Connection) -> LambdaClient:
        """Create a client that signs requests with the connection's access key."""
        check_key(server)
        return LambdaClient(self.api(server), self.clock)


def _reply(response: StoreResponse) -> Reply:
    """Convert a Lambda invocation's response into the attempt's reply.

    Raises:
        Refusal: the function ended with an error.
    """
    headers, payload = response.headers, response.body
    detail = {name: headers[header] for name, header in TRACE_HEADERS.items() if header in headers}
    if log := headers.get("x-amz-log-result"):
        detail["log"] = b64decode(log).decode(errors="replace")
    reply = Reply(response.content, response.status, detail)
    if "x-amz-function-error" in headers:
        error = [str(payload[name]) for name in ("errorType", "errorMessage") if payload.get(name)]
        reason = ": ".join(["the function failed", *error])[:ERROR_CHARS_MAX]
        raise Refusal(reason, reply)
    return reply
