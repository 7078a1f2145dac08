"""Audit logging of denied requests and secret use, legal holds, signing and export."""
