"""Console page for event subscriptions, request bins and plugins."""

from app.console.page import Page

PAGE = Page(
    "Integrations",
    ":material/extension:",
    9,
    "Settings",
    tabs=("subscriptions.subscriptions", "webhook_studio.webhooks", "plugins.plugins"),
)
