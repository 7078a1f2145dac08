"""Message sources that trigger jobs, with one `Source` implementation per protocol."""
