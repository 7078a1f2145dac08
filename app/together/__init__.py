"""Real-time collaboration: who is viewing a resource, and drafts edited together."""
