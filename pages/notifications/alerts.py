"""Console page for alert channels, rules and on-call schedules."""

from app.console.page import Page

PAGE = Page(
    "Alerts",
    ":material/notifications:",
    -30,
    "Settings",
    tabs=("notifications.channels", "notifications.rules", "notifications.on_call"),
)
