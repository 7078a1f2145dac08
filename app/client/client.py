"""Typed client for the REST API, used by chronosctl, the console and users' scripts.

Every method returns the `data` field of the response envelope as plain Python values.
"""

from __future__ import annotations

from app.client.accounts import AccountCalls
from app.client.advice import AdviceCalls
from app.client.assistant import AssistantCalls
from app.client.audit import AuditCalls
from app.client.backups import BackupCalls
from app.client.calendars import CalendarCalls
from app.client.capacity import CapacityCalls
from app.client.comments import CommentCalls
from app.client.compliance import ComplianceCalls
from app.client.costs import CostCalls
from app.client.dead_letters import DeadLetterCalls
from app.client.depots import DepotCalls
from app.client.executions import ExecutionCalls
from app.client.experiments import ExperimentCalls
from app.client.findings import FindingCalls
from app.client.fleet import FleetCalls
from app.client.forecasts import ForecastCalls
from app.client.imports import ImportCalls
from app.client.incidents import IncidentCalls
from app.client.jobs import JobCalls
from app.client.logins import LoginCalls
from app.client.plugins import PluginCalls
from app.client.policies import PolicyCalls
from app.client.regions import RegionCalls
from app.client.replay import ReplayCalls
from app.client.reports import ReportCalls
from app.client.repositories import RepositoryCalls
from app.client.resources import ResourceCalls
from app.client.search import SearchCalls
from app.client.secrets import SecretCalls
from app.client.sent_events import SentEventCalls
from app.client.shares import ShareCalls
from app.client.sql import SqlCalls
from app.client.studio import StudioCalls
from app.client.subscriptions import SubscriptionCalls
from app.client.targets import TargetCalls
from app.client.templates import TemplateCalls
from app.client.views import ViewCalls
from app.client.workers import WorkerCalls
from app.client.workflows import WorkflowCalls


class Client(
    JobCalls,
    CalendarCalls,
    ExecutionCalls,
    DeadLetterCalls,
    ReplayCalls,
    TemplateCalls,
    ViewCalls,
    SqlCalls,
    FindingCalls,
    CommentCalls,
    ReportCalls,
    RepositoryCalls,
    BackupCalls,
    DepotCalls,
    CapacityCalls,
    ExperimentCalls,
    AssistantCalls,
    FleetCalls,
    RegionCalls,
    ForecastCalls,
    CostCalls,
    AdviceCalls,
    SearchCalls,
    ResourceCalls,
    SecretCalls,
    IncidentCalls,
    AccountCalls,
    LoginCalls,
    ShareCalls,
    TargetCalls,
    PluginCalls,
    PolicyCalls,
    AuditCalls,
    ComplianceCalls,
    WorkerCalls,
    WorkflowCalls,
    SentEventCalls,
    SubscriptionCalls,
    StudioCalls,
    ImportCalls,
):
    """REST API client with a method for every call. `Transport` handles the HTTP requests."""
