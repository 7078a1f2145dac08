"""Notifications: groups alerts into incidents, and sends their messages through channels."""
