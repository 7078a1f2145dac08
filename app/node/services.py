"""The services that route handlers use, which can be scoped to what a caller may see."""

from __future__ import annotations

from dataclasses import dataclass, field

from app.api.limits.lending import TokenBorrower
from app.auth.accounts import Accounts
from app.auth.audit_events import AccessAuditor
from app.auth.callers import Callers
from app.auth.owners import Owners
from app.config.node import Config
from app.node.context import NodeContext
from app.node.control_interface import NodeControl
from app.node.event_stream import LiveHub
from app.node.keyring import Keyring
from app.node.run_metrics import RunMetrics
from app.node.task_monitor import TaskMonitor
from app.writes.gate import Gate
from engine.core.clock import Clock
from engine.dispatch.egress import Egress
from engine.dispatch.vaults.vaults import Vaults
from engine.guard.access import FULL_ACCESS, Access
from engine.guard.namespace_set import NamespaceSet
from engine.history.queries.history import Queries
from engine.history.readable import Readable
from engine.history.sandbox.interface import Sql
from engine.state.view import View


@dataclass(frozen=True, slots=True, kw_only=True)
class Services:
    """The services for one API caller, limited to what it may see, except for `context`."""

    context: NodeContext
    config: Config
    clock: Clock
    callers: Callers
    owners: Owners
    accounts: Accounts
    gate: Gate
    view: View
    queries: Queries
    history: Readable
    sandbox: Sql
    live: LiveHub
    run_metrics: RunMetrics
    node: NodeControl
    tasks: TaskMonitor
    keyring: Keyring
    vaults: Vaults
    egress: Egress
    token_borrower: TokenBorrower = field(default_factory=TokenBorrower)
    attempts: AccessAuditor
    access: Access = FULL_ACCESS
    """The permissions of the caller for whom these services are scoped."""

    @property
    def team(self) -> NamespaceSet:
        """The namespaces whose runs the caller may read, which identify it to the memory budget."""
        return self.access.namespaces_with("execution:read")
