"""A model of what the guides promise about names, and seeded histories that check real daemons against it."""
