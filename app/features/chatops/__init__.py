"""Commands in Slack and Microsoft Teams."""

from app.feature import Feature, Routes

FEATURE = Feature(
    requires=("executions", "notifications", "pauses"),
    routes=(Routes("api:router", under=("/chat",)),),
    # Chat requests are signed.
    public_paths=("/chat/slack", "/chat/teams"),
)
