"""Tamper evidence for the audit log: a Merkle tree of its records, and signed tree heads."""
