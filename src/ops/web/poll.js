// Polls the ops API without loading the node: one request at a time for each route, and none from a hidden tab.

const TIMEOUT_SECONDS = 8;
// A route that answers slowly is asked less often: the page waits this many times as long as the answer took.
const WAIT_FACTOR = 10;
const WAIT_SECONDS_MAX = 60;

export class Poller {
  #routes = [];
  #frozen = false;

  constructor() {
    document.addEventListener("visibilitychange", () => this.#restart());
  }

  /** Calls `onData(json)` or `onError(reason)` about every `seconds`. */
  add(path, seconds, onData, onError) {
    const route = { path, seconds, onData, onError, timer: 0, busy: false };
    this.#routes.push(route);
    this.#poll(route);
  }

  get frozen() {
    return this.#frozen;
  }

  set frozen(value) {
    this.#frozen = value;
    this.#restart();
  }

  #restart() {
    for (const route of this.#routes) this.#poll(route);
  }

  async #poll(route) {
    clearTimeout(route.timer);
    if (route.busy || this.#frozen || document.hidden) return;
    route.busy = true;
    const started = performance.now();
    const { data, problem } = await get(route.path);
    const took = problem ? 0 : (performance.now() - started) / 1000;
    route.busy = false;
    const wait = Math.max(route.seconds, Math.min(WAIT_FACTOR * took, WAIT_SECONDS_MAX));
    route.timer = setTimeout(() => this.#poll(route), 1000 * wait);
    if (this.#frozen) return;
    if (problem) route.onError(problem);
    else route.onData(data);
  }
}

async function get(path) {
  try {
    const response = await fetch(`api/v1/${path}`, { cache: "no-store", signal: AbortSignal.timeout(1000 * TIMEOUT_SECONDS) });
    const data = await response.json().catch(() => null);
    if (response.ok && data) return { data };
    return { problem: data?.error?.message ?? `the answer (HTTP ${response.status}) is not from the waggle API` };
  } catch (error) {
    return { problem: error.name === "TimeoutError" ? `no answer within ${TIMEOUT_SECONDS} s` : "the connection failed" };
  }
}
