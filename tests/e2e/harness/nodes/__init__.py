"""Clusters of real daemons, their metrics, and the disks and sockets that a case gives them."""
