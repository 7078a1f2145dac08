"""GitOps: keeps the cluster's jobs and resources in sync with Git repositories."""
