"""Cost analysis: what runs cost, why costs changed and how to reduce them."""
