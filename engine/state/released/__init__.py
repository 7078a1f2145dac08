"""The records in which releases up to 0.1.3 stored outcomes.

An entry of theirs must have the same result here as on their nodes, and those nodes must be able to
read our snapshots. These records are therefore maintained until the first entry of level 6, which
converts them to the work ledger. The rules in this package are frozen.
"""
