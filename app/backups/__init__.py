"""Online backups of the cluster: incremental writing, verification and restore."""
