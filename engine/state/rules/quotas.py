"""Test requests share the per-minute quota of their namespace with its runs."""

from __future__ import annotations

from engine.model.kinds.namespace import PER_MINUTE
from engine.state.messages import Accepted, Rejected
from engine.state.messages.quotas import CountTestRequest, TestRequestCounted
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.shares import count_start
from engine.state.shares import minute_for
from engine.state.state import State


@decides(CountTestRequest)
def count_test_request(state: State, command: CountTestRequest, context: Context) -> Decision:
    """Accept a test request if the current minute has room. Unlike a run, it does not wait."""
    namespace = command.namespace
    if minute_for(state, namespace, context.at) > context.at:
        limit = state.shares.quotas[namespace][PER_MINUTE]
        message = (
            f"the test was not sent, because the namespace {namespace} has used up its quota "
            f"{PER_MINUTE} of {limit:,}; try again later or raise the quota"
        )
        return Rejected(code="QUOTA_EXCEEDED", message=message)
    yield TestRequestCounted(namespace=namespace)
    return Accepted()


@evolves(TestRequestCounted)
def _counted(state: State, event: TestRequestCounted) -> None:
    count_start(state, event.namespace)
