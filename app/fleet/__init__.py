"""The fleet: other clusters that this cluster monitors and manages."""
