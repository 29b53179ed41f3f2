// The throughput chart: stacked rates by source, and a line for uploads. The pointer or the arrow keys pick a sample.
import { byId, element, show } from "./dom.js";
import * as format from "./format.js";
import { SOURCES, total } from "./widgets.js";

const SERIES = { local: "Cache", peer: "Peers", upstream: "Upstream", uploaded: "Sent" };
const SPAN_SECONDS_MIN = 30;
const HEIGHT = 100;
const AXIS_STEPS = [1, 2, 3, 4, 6, 8, 10, 12, 16, 20, 30, 40, 60, 80, 100, 120, 160, 200, 300, 400, 600, 800];

/** The smallest round rate that is at least `value`. */
function axisMaximum(value) {
  const unit = 1024 ** Math.max(1, Math.floor(Math.log2(Math.max(value, 1)) / 10));
  return unit * (AXIS_STEPS.find((step) => step * unit >= value) ?? 1024);
}

export class Chart {
  #samples = [];
  #interval = 1;
  #pickedTime = null; // null: the latest sample

  constructor() {
    const chart = byId("chart");
    chart.addEventListener("pointermove", (event) => this.#point(event));
    chart.addEventListener("keydown", (event) => this.#step(event));
    for (const name of ["pointerleave", "blur"]) {
      chart.addEventListener(name, () => {
        this.#pickedTime = null;
        this.#draw();
      });
    }
  }

  update(history) {
    this.#samples = history.samples;
    this.#interval = history.interval_seconds;
    this.#draw();
  }

  /** The width of the plot in samples. The latest is at the right edge. */
  get #slots() {
    return Math.max(this.#samples.length, Math.ceil(SPAN_SECONDS_MIN / this.#interval));
  }

  get #pickedIndex() {
    const index = this.#samples.findIndex((sample) => sample.time === this.#pickedTime);
    return index < 0 ? this.#samples.length - 1 : index;
  }

  #x(index) {
    return this.#slots - this.#samples.length + index;
  }

  #pick(index) {
    this.#pickedTime = this.#samples[Math.max(0, Math.min(index, this.#samples.length - 1))]?.time ?? null;
    this.#draw();
  }

  #point(event) {
    const box = byId("chart").querySelector("svg")?.getBoundingClientRect();
    if (box) this.#pick(Math.round(((event.clientX - box.left) / box.width) * (this.#slots - 1)) - this.#x(0));
  }

  #step(event) {
    const steps = { ArrowLeft: -1, ArrowDown: -1, ArrowRight: 1, ArrowUp: 1, PageDown: -10, PageUp: 10, Home: -Infinity, End: Infinity };
    if (!(event.key in steps)) return;
    event.preventDefault();
    this.#pick(this.#pickedIndex + steps[event.key]);
  }

  #draw() {
    const peak = Math.max(0, ...this.#samples.map((sample) => Math.max(total(sample), sample.uploaded)));
    const maximum = axisMaximum(peak / this.#interval);
    const span = format.duration(this.#slots * this.#interval);
    const labels = peak ? [maximum, maximum / 2].map((value) => format.rate(value).replace(".0", "")) : [" ", " "];
    show("chart",
      element("div.y-axis", [...labels, "0"].map((label) => element("span", label))),
      element("div.plot", this.#plot(peak ? maximum * this.#interval : 0), !peak && element("p.empty", `No traffic in the last ${span}.`)),
      element("div.x-axis", element("span", `${span} ago`), element("span", "now")));
    this.#showPicked();
  }

  #plot(bytesMax) {
    const right = this.#slots - 1;
    const line = (value) => this.#samples.map((sample, index) =>
      `${this.#x(index)},${(HEIGHT * (1 - value(sample) / bytesMax)).toFixed(2)}`);
    const shapes = [0, HEIGHT / 2, HEIGHT].map((y) => element("line.grid", { x1: 0, x2: right, y1: y, y2: y }));
    if (bytesMax) {
      const sources = Object.keys(SOURCES).reverse();
      const stack = (layers) => line((sample) => sources.slice(0, layers).reduce((sum, source) => sum + sample[source], 0));
      shapes.push(...sources.map((source, layer) =>
        element(`path.area.${source}`, { d: `M${[...stack(layer + 1), ...stack(layer).reverse()].join("L")}Z` })));
      shapes.push(element("path.uploaded", { d: `M${line((sample) => sample.uploaded).join("L")}` }));
    }
    if (this.#pickedTime !== null) {
      const x = this.#x(this.#pickedIndex);
      shapes.push(element("line.cursor", { x1: x, x2: x, y1: 0, y2: HEIGHT }));
    }
    return element("svg", { viewBox: `0 0 ${right} ${HEIGHT}`, preserveAspectRatio: "none", "aria-hidden": "true" }, shapes);
  }

  #showPicked() {
    const sample = this.#samples[this.#pickedIndex];
    const time = sample ? format.clock(sample.time) : "";
    const rates = Object.entries(SERIES).map(([key, label]) => [key, label, format.rate((sample?.[key] ?? 0) / this.#interval)]);
    show("chart-time", time && `Rates at ${time}`);
    show("chart-legend", rates.map(([key, label, rate]) => element(`li.key.${key}`, `${label} `, element("b", rate))));
    const chart = byId("chart");
    chart.ariaValueMax = Math.max(0, this.#samples.length - 1);
    chart.ariaValueNow = Math.max(0, this.#pickedIndex);
    // A screen reader would announce each new sample of a focused chart.
    if (this.#pickedTime !== null || document.activeElement !== chart) {
      chart.ariaValueText = [time, ...rates.map(([, label, rate]) => `${label} ${rate}`)].join(", ");
    }
  }
}
