"""Tests that a live refresh neither undoes nor repeats what the user did."""

from __future__ import annotations

from dataclasses import replace

import pytest
from streamlit.proto.WidgetStates_pb2 import WidgetState, WidgetStates
from streamlit.runtime.scriptrunner_utils.script_requests import RerunData, ScriptRequestType

from app.console.rerun_queue import RerunQueue

TIMER = RerunData("row=old", page_script_hash="jobs", fragment_id="live", is_auto_rerun=True)
INPUT = RerunData("row=new", page_script_hash="jobs")


def queue_of(*requests):
    queue = RerunQueue()
    for request in requests:
        assert queue.request_rerun(request)
    return queue


@pytest.mark.parametrize("fragment", [None, "table"])
def test_a_timer_is_suspended_while_input_is_pending_or_running(fragment):
    queue = queue_of(replace(INPUT, fragment_id=fragment), TIMER)
    assert queue.on_scriptrunner_ready().rerun_data.query_string == "row=new"
    assert queue.request_rerun(TIMER)
    assert queue.on_scriptrunner_ready().type is ScriptRequestType.STOP
    assert not queue.request_rerun(TIMER), "the session starts a new runner for a later refresh"


def test_a_timer_does_not_repeat_a_click():
    text, click = WidgetState(id="a", string_value="x"), WidgetState(id="b", trigger_value=True)
    queue = queue_of(replace(TIMER, widget_states=WidgetStates(widgets=[text, click])))
    assert list(queue.on_scriptrunner_ready().rerun_data.widget_states.widgets) == [text]


def test_timers_do_not_suspend_each_other():
    queue = queue_of(TIMER, replace(TIMER, fragment_id="footer"))
    assert queue.on_scriptrunner_ready().rerun_data.fragment_id_queue == ["live", "footer"]


def test_a_fragment_of_the_previous_page_is_dropped():
    queue = queue_of(INPUT, RerunData(page_script_hash="editor", fragment_id="text"))
    assert queue.on_scriptrunner_ready().rerun_data.page_script_hash == "jobs"
