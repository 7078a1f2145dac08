"""Plans the start times of many jobs together, and tests a plan on past nights."""
