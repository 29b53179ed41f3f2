// The cards that list things: transfers, the cluster's content and nodes, and recent downloads and problems.
import { element, show } from "./dom.js";
import * as format from "./format.js";
import { bar, downloadName, emptyState, foldedList, sourceBar, sourceShares, total } from "./widgets.js";

const ROWS_SHOWN = 5;
const NAMES_SHOWN = 3;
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

/** "a, b, c and 12 more" */
function someNames(names) {
  const more = names.length - NAMES_SHOWN;
  return names.slice(0, NAMES_SHOWN).join(", ") + (more > 0 ? ` and ${format.number(more)} more` : "");
}

const unansweredNote = (nodes) => nodes.length > 0 &&
  element("p.quiet", "No answer from ", element("bdi", someNames(nodes.map((node) => node.name))), ".");

function contentRow(row, largest) {
  const state = row.snapshot ? !row.complete && "partial" : "single files";
  const version = row.version.replace(/^\w+:/, "").slice(0, 12);
  const amount = (row.have_bytes < row.bytes ? `${format.bytes(row.have_bytes)} of ` : "") + format.bytes(row.bytes);
  return element("li",
    element("div.line", element("bdi.name", row.name), element("span.amount", amount)),
    element("div.line.quiet",
      element("bdi", format.facts(version, row.selection, state, row.pinned && "pinned", row.mounted && "mounted",
        row.holders.length > 0 && `on ${someNames(row.holders)}`)),
      bar([["stored", row.bytes]], largest)));
}

export function showContent({ content, unanswered }) {
  const rows = [...content].sort((a, b) => b.bytes - a.bytes);
  show("content", rows.length
    ? foldedList("ul.rows", "content", rows, ROWS_SHOWN, (row) => contentRow(row, rows[0].bytes))
    : emptyState("The cache is empty.", "What the nodes download is kept for their clients and peers."), unansweredNote(unanswered));
}

function usageRow({ name, paused, cache, bytes }) {
  return element("li",
    element("div.line", element("bdi.name", name), element("span.amount", `${format.bytes(bytes.saved)} saved`)),
    element("div.line.quiet",
      element("span", format.facts(paused && "paused", `${format.bytes(bytes.upstream)} from upstream`,
        `${format.bytes(cache.disk_bytes)} of ${format.bytes(cache.max_bytes)} cached`)),
      bar([["stored", cache.disk_bytes]], cache.max_bytes)));
}

/** @param own  this node's status, which is newer than its row, or null */
export function showCluster({ totals, nodes, unanswered }, own) {
  const current = nodes.map((node) => (node.id === own?.id ? { ...node, bytes: own.bytes } : node));
  const sum = (key) => current.reduce((bytes, node) => bytes + node.bytes[key], 0);
  const bytes = { saved: sum("saved"), upstream: sum("upstream") };
  const rows = [{ name: format.count(nodes.length, "node"), cache: totals.cache, bytes }, ...current];
  show("cluster", foldedList("ul.rows", "cluster", rows, ROWS_SHOWN + 1, usageRow), unansweredNote(unanswered));
}

const eventTime = ({ time }) => element("time", { datetime: new Date(1000 * time).toISOString() }, format.clock(time));

function downloadRow(event) {
  return element("li",
    element("div.line", downloadName(event), element("span.amount", "size" in event && format.bytes(event.size))),
    element("div.line.quiet",
      element("span", format.facts(event.name && event.digest && format.shortDigest(event.digest),
        "seconds" in event && format.duration(event.seconds), event.bytes && sourceShares(event.bytes))),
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
