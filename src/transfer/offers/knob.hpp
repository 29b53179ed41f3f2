#pragma once
#include <cstdlib>
#define KNOB(name, d)                          \
  ([] {                                        \
    static const double v = [] {               \
      const char* t = std::getenv("K_" #name); \
      return t ? std::atof(t) : double(d);     \
    }();                                       \
    return v;                                  \
  }())
