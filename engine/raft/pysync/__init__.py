"""Chronos's Raft implementation: PySyncObj, hardened by subclassing. DESIGN.md explains why."""
