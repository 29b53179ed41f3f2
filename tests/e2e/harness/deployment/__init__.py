"""What the cases need that install waggle: the chart, the packages, and machines with systemd."""
