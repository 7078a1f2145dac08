"""Authorization and policy decisions, as pure functions without I/O or stored state."""
