"""Pure functions that recommend schedules, retries and load balancing from run history."""
