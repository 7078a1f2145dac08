"""The legacy REST client, kept for scripts that import it. New code uses `chronos_client`."""

from __future__ import annotations

from .accounts import AccountCalls
from .advice import AdviceCalls
from .assistant import AssistantCalls
from .audit import AuditCalls
from .backups import BackupCalls
from .calendars import CalendarCalls
from .capacity import CapacityCalls
from .comments import CommentCalls
from .compliance import ComplianceCalls
from .costs import CostCalls
from .dead_letters import DeadLetterCalls
from .depots import DepotCalls
from .executions import ExecutionCalls
from .experiments import ExperimentCalls
from .findings import FindingCalls
from .fleet import FleetCalls
from .forecasts import ForecastCalls
from .imports import ImportCalls
from .incidents import IncidentCalls
from .jobs import JobCalls
from .logins import LoginCalls
from .plugins import PluginCalls
from .policies import PolicyCalls
from .regions import RegionCalls
from .replay import ReplayCalls
from .reports import ReportCalls
from .repositories import RepositoryCalls
from .resources import ResourceCalls
from .search import SearchCalls
from .secrets import SecretCalls
from .sent_events import SentEventCalls
from .shares import ShareCalls
from .sql import SqlCalls
from .studio import StudioCalls
from .subscriptions import SubscriptionCalls
from .targets import TargetCalls
from .templates import TemplateCalls
from .views import ViewCalls
from .workers import WorkerCalls
from .workflows import WorkflowCalls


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
    """REST API client whose methods return the `data` of the response as plain values."""
