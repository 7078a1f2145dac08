"""The `chronos worker` process, which runs a cluster's commands on another machine."""
