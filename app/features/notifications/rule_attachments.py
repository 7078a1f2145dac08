"""Applies the field `attach` of alert rules: which files a message gets, and on which channels."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from app.features.notifications.attachments import Attachments
from app.features.notifications.rules import Rule
from app.features.notifications.sending import CHANNEL_BACKENDS, Undelivered
from app.node.context import NodeContext
from app.writes.selectors import recipients_of
from engine.core.errors import InvalidDocument, NotReady, Problem
from engine.core.ids import ExecutionId
from engine.files.names import matches_pattern
from engine.history.queries.run_files import RunFile, files_of
from engine.model.kinds import ValidatedResource
from engine.model.kinds.channel import GLOBAL_CHANNEL_NAMESPACE, SCHEMES
from engine.model.kinds.rule import RuleSpec
from engine.model.resource import key_of
from engine.model.runs.stack import is_hidden
from engine.state.view import View

HISTORY_WAIT_S: Final = 8.0
_HINT: Final = "use a rule of its own with email, or a service to which Apprise can send files"


def carries_files(where: str) -> bool:
    """Return whether a channel can carry files. An extension is assumed to. This can block.

    Raises:
        Undelivered: only Apprise knows, and it is not available.
    """
    scheme = where.partition(":")[0]
    if scheme in SCHEMES:
        return scheme in ("smtp", "smtps")
    from app.features.notifications.channels.apprise import takes_attachments

    return scheme in CHANNEL_BACKENDS.names() or takes_attachments(scheme)


def check_channels(view: View, documents: Sequence[ValidatedResource]) -> None:
    """Refuse the rules that attach files for a channel that cannot carry them. This can block."""
    bodies = {channel.key: channel.body for channel in view.resources("channel")}
    bodies |= {key_of(item.kind, item.namespace, item.name): item.body for item in documents}
    problems = []
    for rule in (item for item in documents if item.kind == "rule" and item.body.get("attach")):
        for key in recipients_of(view, RuleSpec.model_validate(rule.body), rule.namespace):
            where = bodies.get(key, {}).get("where")
            try:
                if where and not carries_files(where):
                    reason = f"the channel {key.partition('/')[2]} cannot carry files"
                    problems.append(Problem("attach", reason, _HINT))
            except Undelivered as error:
                problems.append(Problem("attach", str(error), _HINT))
    InvalidDocument.raise_if_any(problems)


def attachments_of(
    node: NodeContext, rules: Sequence[Rule], run: ExecutionId, channel: str
) -> Attachments:
    """Return the files of a run that some rules attach for a channel. This blocks."""
    attachments, resource = Attachments(node), node.view.resource(channel)
    if not node.history.wait_for(node.view.applied_index, HISTORY_WAIT_S):
        raise NotReady("the history is behind, so the files of the run are unknown")
    files = [each for each in files_of(node.history, {"": run}) if not is_hidden(each.file.name)]
    can_carry = resource is not None and carries_files(resource.body.get("where", ""))
    for rule in rules:
        readable = {*rule.spec.reads(rule.namespace)}  # its author may read these
        own = [found for found in files if readable & {"", found.namespace}]
        is_allowed = all(_may_receive(rule, channel, found.namespace) for found in own)
        for pattern in rule.spec.attach:
            if not is_allowed:
                attachments.leave_out(pattern, "the channel belongs to another namespace")
            elif not can_carry:
                attachments.leave_out(pattern, "this channel cannot carry files")
            elif matches := [found for found in own if _matches(found, pattern)]:
                for found in matches:
                    attachments.add(found)
            else:
                attachments.leave_out(pattern, "the run has no such file")
    return attachments


def _may_receive(rule: Rule, channel: str, namespace: str) -> bool:
    """A team's channel gets the files of another namespace only if the rule names that one."""
    is_named = namespace in (*rule.spec.namespaces, *rule.spec.named_namespaces)
    return is_named or channel.split("/")[1] in (namespace, GLOBAL_CHANNEL_NAMESPACE)


def _matches(found: RunFile, pattern: str) -> bool:
    """In a workflow, the step's folder may be left out."""
    return matches_pattern(found.path, pattern) or matches_pattern(found.file.name, pattern)
