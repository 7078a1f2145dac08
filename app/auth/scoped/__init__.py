"""Services scoped to what one caller may see, so that routes need no permission logic."""
