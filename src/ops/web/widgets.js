// Parts that several cards use.
import { element } from "./dom.js";
import * as format from "./format.js";

/** Where bytes come from: the API's name and the page's. */
export const SOURCES = { local: "cache", peer: "peers", upstream: "upstream" };

export const total = (bytes) => bytes.local + bytes.peer + bytes.upstream;

/** "80% peers, 20% upstream" */
export function sourceShares(bytes) {
  const share = (source) => Math.round((100 * bytes[source]) / total(bytes)) || "<1";
  return Object.keys(SOURCES).filter((source) => bytes[source] > 0)
    .map((source) => `${share(source)}%\u00a0${SOURCES[source]}`).join(", ");
}

/** A horizontal bar of [class, length] parts. Screen readers skip it, so the text beside it must say the same. */
export function bar(parts, length) {
  const scale = 100 / (length || 1);
  let start = 0;
  const rectangles = parts.filter(([, size]) => size > 0).map(([kind, size]) => {
    start += size;
    return element(`rect.${kind}`, { x: `${(start - size) * scale}%`, width: `${size * scale}%`, height: "100%" });
  });
  return element("svg.bar", { "aria-hidden": "true" }, rectangles);
}

export const sourceBar = (bytes, length = total(bytes)) => bar(Object.keys(SOURCES).map((source) => [source, bytes[source]]), length);

export const emptyState = (title, advice) => element("p.empty", element("strong", title), " ", advice);

/** The name of a download, or its digest if it has none. */
export const downloadName = ({ name, digest }) => element("bdi.name", name || format.shortDigest(digest ?? ""));

const expanded = new Set();

/** The first `limit` items as a list, and a button for the others. `key` names the list among all of the page. */
export function foldedList(selector, key, items, limit, render) {
  const isOpen = expanded.has(key);
  const list = element(selector, (isOpen ? items : items.slice(0, limit)).map(render));
  if (items.length <= limit) return [list];
  const label = isOpen ? "Show fewer" : `Show ${format.number(items.length - limit)} more`;
  return [list, element("button.more", { type: "button", "data-list": key, "aria-expanded": isOpen }, label)];
}

export function toggleList(key) {
  if (!expanded.delete(key)) expanded.add(key);
}
