"""The logs of runs: reading, searching, copying, redacting and deleting them."""

from app.feature import Command, Feature, Heading, Routes, Service

FEATURE = Feature(
    requires=("executions",),
    routes=(
        Routes(
            "api:router",
            under=(
                "/api/v1/executions/*/logs",
                "/api/v1/executions/*/output",
                "/api/v1/jobs/*/logs",
            ),
        ),
        Routes("internal_api:router", under=("/internal/logs",)),
    ),
    public_paths=("/internal/logs", "/internal/logs/piece"),
    commands=(
        Command("logs", "cli:logs", Heading.OPERATE),
        Command("run logs", "cli:logs"),
        Command("execution output", "cli:logs", hidden=True),
    ),
    alarms="alarms:alarms",
    services=(
        *(
            Service(name, ref, on="every node", when=lambda node: node.dispatch.logs.is_in_use)
            for name, ref in (
                ("log-copies", "copier:LogCopier"),
                ("log-space", "space:LogSpace"),
                ("log-maintenance", "maintenance:LogMaintenance"),
            )
        ),
        Service(
            "redactions",
            "redaction:RedactionApplier",
            on="every node",
            when=lambda node: bool(node.view.redactions()),
        ),
    ),
)
