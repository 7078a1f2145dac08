"""Names that the SDK uses instead of those that follow from the OpenAPI document.

The document keeps its names, because other generated clients depend on them.
"""

from __future__ import annotations

from typing import Final

TYPE_NAMES: Final = {
    "BrokenThing": "ViolatingResource",
    "CalledRequest": "RunRequest",
    "ClusterKeeps": "ClusterBaselineStatus",
    "DoneBy": "DeadlineOptions",
    "Found": "SearchResults",
    "GivenUp": "AbandonedEvent",
    "ImportedThing": "ImportedItem",
    "JobToAsk": "JobCaptureRequest",
    "KindOfThing": "ResourceKind",
    "MissedStretch": "MissedRange",
    "PlayedAnswer": "BinResponse",
    "PolicyShelf": "PolicyLibrary",
    "ReplayPlace": "ReplayState",
    "ReplayQuestion": "ReplayMoveRequest",
    "Said": "CommentAdded",
    "SetBack": "TimeCorrection",
    "SqlQuestion": "SqlRequest",
    "StepAnswer": "StepDecision",
    "StepOf": "StepReference",
    "Things": "SharedDocumentsRequest",
    "ToPlan": "JobPlanRequest",
    "TrainingAsked": "PendingTraining",
    "Trouble": "TroubleshootRequest",
    "TurnedCapture": "ConvertedCapture",
    "VaultAnswer": "VaultTestResult",
    "VaultAnswers": "VaultTestResults",
}
METHOD_NAMES: Final = {
    "bins.turn_capture": "convert_capture",
    "bulk.act_on_many": "apply",
    "findings.judge": "update_status",
    "incidents.answer": "update_status",
    "namespaces.use_of": "usage",
    "pauses.jobs": "create",
    "plugins.send_module": "upload_module",
    "semaphores.use_of": "usage",
    "targets.use_of": "usage",
    "vaults.ask": "test",
}
