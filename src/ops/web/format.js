// Numbers and times as people read them.

const UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];

export function bytes(value) {
  let unit = 0;
  for (; value >= 1023.5 && unit < UNITS.length - 1; unit++) value /= 1024;
  return `${value.toFixed(unit === 0 || value >= 99.95 ? 0 : 1)}\u00a0${UNITS[unit]}`;
}

export const rate = (bytesPerSecond) => `${bytes(bytesPerSecond)}/s`;

export const number = (value) => value.toLocaleString("en-US");

export const count = (value, noun) => `${number(value)}\u00a0${noun}${value === 1 ? "" : "s"}`;

/** Rounded down, so that 100% means all. */
export const percent = (part, whole) => `${whole > 0 ? Math.floor((100 * part) / whole) : 0}%`;

export function duration(seconds) {
  if (seconds < 0.9995) return `${Math.round(seconds * 1000)}\u00a0ms`;
  if (seconds < 9.95) return `${Number(seconds.toFixed(1))}\u00a0s`;
  const whole = Math.round(seconds);
  const parts = [
    [Math.floor(whole / 86400), "d"],
    [Math.floor(whole / 3600) % 24, "h"],
    [Math.floor(whole / 60) % 60, "min"],
    [whole % 60, "s"],
  ];
  const first = parts.findIndex(([value]) => value > 0);
  return parts.slice(first, first + 2).filter(([value]) => value > 0).map((part) => part.join("\u00a0")).join(" ");
}

/** The local time of day, with the date unless it is today. */
export function clock(unixSeconds) {
  const time = new Date(unixSeconds * 1000);
  const isToday = time.toDateString() === new Date().toDateString();
  return time.toLocaleTimeString([], isToday ? {} : { month: "short", day: "numeric" });
}

/** "sha256:" and 12 digits. */
export const shortDigest = (digest) => digest.slice(0, digest.indexOf(":") + 13);

/** Joins the facts that are present. */
export const facts = (...parts) => parts.filter(Boolean).join(" · ");
