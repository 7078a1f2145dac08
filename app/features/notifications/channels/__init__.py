"""Notification channel types, one per module. Each delivers a message to an address."""
