"""The history database: its schema, rows and derived tables."""
