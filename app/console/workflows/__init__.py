"""Console views for editing workflows as a graph and as YAML, and for following their runs."""
