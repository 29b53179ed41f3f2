// Moved to node/doctor.
