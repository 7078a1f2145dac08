"""Pure decision logic for multi-region federation.

Several clusters share the same jobs, and each fire time runs in one of them.
"""
