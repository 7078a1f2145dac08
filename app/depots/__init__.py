"""Cold storage (`depot` resources), to which nodes move the attempts of old runs."""
