"""Sections of the console's People page: users, roles and API keys."""
