"""The released import path `app.notify.sending`."""

from app.features.notifications.sending import NotificationContent as Note

__all__ = ["Note"]
