// libaegis sets up six variants of its cipher at its start. Only AEGIS-128L is compiled; for the
// others there is nothing to set up, which spares half a minute of each build.
int aegis128x2_pick_best_implementation(void) { return 0; }
int aegis128x4_pick_best_implementation(void) { return 0; }
int aegis256_pick_best_implementation(void) { return 0; }
int aegis256x2_pick_best_implementation(void) { return 0; }
int aegis256x4_pick_best_implementation(void) { return 0; }
