"""What has changed between a run and the last success before it."""

from app.feature import Command, Feature, Routes

FEATURE = Feature(
    requires=("executions", "files", "logs"),
    routes=(Routes("api:router", under=("/api/v1/executions/*/changes",)),),
    commands=(Command("run changes", "cli:changes"),),
)
