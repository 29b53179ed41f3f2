// The header, the banners and the savings, from /api/v1/status.
import { byId, element, show } from "./dom.js";
import * as format from "./format.js";
import { sourceBar } from "./widgets.js";

function showState(tone, label, title, advice) {
  byId("node-state").className = `badge ${tone}`;
  show("node-state", label);
  show("banners", title && element(`p.banner.${tone}`, element("strong", title), " ", advice));
}

function showNodeState(status) {
  if (status.draining) {
    showState("warn", "Draining", "This node is draining.", "It finishes its transfers, leaves the cluster and stops.");
  } else if (status.paused) {
    // The banner is an alert, which screen readers repeat when it changes, so only the badge counts down.
    const left = status.pause_seconds_left;
    showState("warn", left === null ? "Paused" : `Paused for ${format.duration(Math.ceil(left))}`, "This node is paused.",
      "It starts no transfers with peers. Its clients get what is cached, and the rest from upstream.");
  } else if (!status.ready) {
    showState("warn", "Not ready", "This node is not ready.",
      "It is still joining the cluster. If this lasts, run “waggle doctor” on it.");
  } else {
    showState("good", "Ready");
  }
}

export function showStatus(status) {
  const { bytes, cache } = status;
  document.title = `${status.name} · waggle`;
  document.body.classList.remove("stale");
  show("node-name", status.name);
  show("node-facts", "Cluster ", element("bdi", status.cluster), status.zone && [" · zone ", element("bdi", status.zone)],
    ` · version ${status.version} · up ${format.duration(Math.ceil(status.uptime_seconds))}`);
  showNodeState(status);
  show("saved", format.bytes(bytes.saved));
  const needed = bytes.saved + bytes.upstream;
  show("saved-share", needed
    ? `${format.percent(bytes.saved, needed)} of ${format.bytes(needed)} since it started`
    : "No downloads since it started");
  show("sources-bar", sourceBar(bytes));
  for (const key of ["local", "peer", "upstream", "uploaded"]) show(`bytes-${key}`, format.bytes(bytes[key]));
  show("cache-summary", `This node: ${format.bytes(cache.bytes)} of ${format.bytes(cache.max_bytes)} used`,
    status.hides_names && " · protected content is not listed; “waggle ls” shows it");
}

/** @param lastSeen  Unix seconds of the last answer, or null */
export function showUnreachable(reason, lastSeen) {
  document.body.classList.add("stale");
  showState("bad", "Unreachable", `This node cannot be reached: ${reason}.`,
    `${lastSeen ? `The figures are from ${format.clock(lastSeen)}. ` : ""}Check that waggled and any port forwarding are running. ` +
    "The page keeps trying.");
}

export function showFrozen() {
  showState("idle", "Frozen", "This page is frozen.", "The node is not affected. “Resume updates” is at the end of the page.");
}
