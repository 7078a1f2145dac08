"""The messages of rejected commands are hashed into the audit tree, so they must never change."""

import ast
import re

from engine.state.caps import CAPS
from tests.kit.cluster import ROOT

STATE = ROOT / "engine" / "state"
RECORDED = ROOT / "tests" / "data" / "rejection_messages.txt"


def message_expressions(tree):
    for node in ast.walk(tree):
        match node:
            case ast.Assign(targets=[ast.Name("message")]) | ast.keyword(arg="message"):
                yield node.value
            case ast.Call(func=ast.Name("Rejected"), args=[_, message, *_]):
                yield message
            case ast.Call(func=ast.Name("_conflict"), args=[message, *_]):
                yield message


def template(expression):
    """The fixed text of a message, with `{}` for each value."""
    parts = expression.values if isinstance(expression, ast.JoinedStr) else [expression]
    return "".join(part.value if isinstance(part, ast.Constant) else "{}" for part in parts)


def current_messages():
    return {
        template(expression)
        for path in (*STATE.glob("rules/*.py"), STATE / "referrers.py")
        for expression in message_expressions(ast.parse(path.read_text()))
    } | {re.sub(r"\d[\d,]*", "{}", cap.shared_message) for cap in CAPS if cap.shared_message}


def test_no_rejection_message_is_reworded():
    """Add the message of a new rejection to the file. Never edit or remove a line."""
    assert current_messages() == set(RECORDED.read_text().splitlines())
