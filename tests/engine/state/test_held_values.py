"""The values of open runs are counted as they change, and again after a snapshot."""

from engine.state.snapshot import decode_state, encode_state
from tests.kit.flows import Flows


def test_inputs_and_outputs_are_counted_until_the_run_ends():
    log, url = Flows(lambda _name, _run: "o" * 10_000), "http://127.0.0.1:9"
    nodes = {
        "a": {"type": "http", "config": {"url": url}},
        "b": {
            "type": "http",
            "config": {"url": url + "/${{ size(steps.a.output) + size(inputs.file) }}"},
        },
    }
    log.workflow(nodes, "a -> b", namespace="shop", inputs=[{"name": "file", "type": "string"}])
    log.begin(inputs={"file": "i" * 100_000})
    sizes = []
    while log.state.executions:
        assert decode_state(encode_state(log.state)).held == log.view.held_bytes()
        sizes.append(log.state.held["shop"])
        assert log.step()
    assert 100_000 < sizes[0] <= max(sizes) - 10_000
    assert log.state.held == log.state.held_by_run == {}
