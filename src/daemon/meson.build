# Builds a node and its control, and runs them. Each program compiles the file, which saves a unity file of its own.
daemon_dep = declare_dependency(sources: files('daemon_driver.cpp'), dependencies: control_dep)
