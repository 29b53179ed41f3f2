// The cards that list things: transfers, cached content, and recent downloads and problems.
import { element, show } from "./dom.js";
import * as format from "./format.js";
import { bar, downloadName, emptyState, foldedList, sourceBar, sourceShares, total } from "./widgets.js";

const ROWS_SHOWN = 5;
const TRANSFERS_SHOWN = 8;
const CHUNK_KINDS = { ".": "missing", l: "local", p: "peer", u: "upstream" };

function showRows(id, items, limit, render, empty) {
  show(id, items.length ? foldedList("ul.rows", id, items, limit, render) : empty);
}

/** One path of cells for each kind of chunk. */
function chunkMap(chunks) {
  const gap = Math.min(0.2, chunks.length / 600);
  const paths = Object.entries(CHUNK_KINDS).map(([letter, kind]) => element(`path.${kind}`, {
    d: [...chunks].map((cell, x) => (cell === letter ? `M${x} 0h${1 - gap}v1H${x}z` : "")).join(""),
  }));
  const viewBox = `0 0 ${Math.max(1, chunks.length) - gap} 1`;
  return element("svg.chunks", { viewBox, preserveAspectRatio: "none", "aria-hidden": "true" }, paths);
}

/** A swarm, or a read, which has no chunks, digest or peers. */
function transferRow(transfer) {
  const { size, bytes, chunks, digest, peers, bytes_per_second: rate } = transfer;
  const have = transfer.have_bytes ?? total(bytes);
  const progress = size === null ? format.bytes(have) : `${format.bytes(have)} of ${format.bytes(size)}`;
  const timeLeft = size > have && rate >= 1 && `${format.duration(Math.ceil((size - have) / rate))} left`;
  return element("li",
    element("div.line", downloadName(transfer), element("span.amount", progress)),
    chunks ? chunkMap(chunks) : element("div.progress", sourceBar(bytes, Math.max(size ?? 0, have))),
    element("div.line.quiet",
      element("span", format.facts(digest && format.shortDigest(digest), sourceShares(bytes))),
      element("span", format.facts(peers && format.count(peers, "peer"), format.rate(rate), timeLeft))));
}

export function showTransfers({ swarms, reads }) {
  showRows("transfers", [...reads, ...swarms.filter((swarm) => !swarm.proven)], TRANSFERS_SHOWN, transferRow,
    emptyState("Nothing is being downloaded.", "Pull an image, a model or an object through this node to see its chunks arrive."));
}

function contentRow(group, largest) {
  const used = group.idle_seconds !== null && `used ${format.duration(Math.ceil(group.idle_seconds) || 1)} ago`;
  return element("li",
    element("div.line", group.name ? element("bdi.name", group.name) : element("span", "Without a known name"),
      element("span.amount", format.bytes(group.bytes))),
    element("div.line.quiet",
      element("span", format.facts(format.count(group.blobs, "blob"), !group.complete && "partial", group.pinned && "pinned", used)),
      bar([["stored", group.bytes]], largest)));
}

export function showContent({ content, names }) {
  if (content.length === 0) {
    show("content", emptyState("The cache is empty.", "What this node downloads is kept here for its clients and peers."));
    return;
  }
  show("content", foldedList("ul.rows", "content", content, ROWS_SHOWN, (group) => contentRow(group, content[0].bytes)),
    names > content.length && element("p.quiet", `These are the ${content.length} largest of ${format.number(names)} names.`));
}

const eventTime = ({ time }) => element("time", { datetime: new Date(1000 * time).toISOString() }, format.clock(time));

function downloadRow(event) {
  return element("li",
    element("div.line", downloadName(event), element("span.amount", "size" in event && format.bytes(event.size))),
    element("div.line.quiet",
      element("span", format.facts("seconds" in event && format.duration(event.seconds), event.bytes && sourceShares(event.bytes))),
      eventTime(event)));
}

function problemRow(event) {
  return element("li",
    element("div.line.quiet", element(`span.level.${event.level}`, event.level), eventTime(event)),
    element("bdi.message", event.message));
}

export function showRecent({ events }) {
  const newestFirst = [...events].reverse();
  showRows("downloads", newestFirst.filter((event) => event.type === "download_completed"), ROWS_SHOWN, downloadRow,
    emptyState("No recent downloads.", "Each finished download is listed with its sources."));
  showRows("problems", newestFirst.filter((event) => event.level !== "info"), ROWS_SHOWN, problemRow,
    emptyState("No recent errors or warnings.", "Failed downloads are listed with their cause."));
}
