"""The events that start jobs, with their schemas, batches and signatures."""
