"""The write service, which validates changes and proposes them to the Raft log."""
