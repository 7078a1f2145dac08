"""Target protocols, one per module. Each sends attempts and interprets their results."""
