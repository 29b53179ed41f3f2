// Everything else is in the library, so that a unity build parses the headers once.
#include "cli/command_line/verbs.hpp"

int main(int argc, char** argv) { return waggle::cli::run_verb(argc, argv); }
