"""Steps for workflows in the state machine."""

HTTP = {"type": "http", "config": {"url": "http://h/run"}}


def http(body="", **fields):
    return {
        "type": "http",
        "config": {"url": "http://h/run", "method": "POST", "body": body},
        **fields,
    }


def names(flows):
    return [name for name, _ in flows.sent]
