"""Console pages for access control, policies, auditing and compliance."""
