"""Private networks in namespaces of the test's own."""
