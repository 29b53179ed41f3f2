"""What the cases need that check how local buckets keep their objects."""
