// Connects each route of the ops API to the card that shows it.
import { Chart } from "./chart.js";
import { byId, show } from "./dom.js";
import { showCluster, showContent, showRecent, showTransfers } from "./lists.js";
import { showMembers } from "./members.js";
import { Poller } from "./poll.js";
import { showFrozen, showStatus, showUnreachable } from "./status.js";
import { emptyState, toggleList } from "./widgets.js";

const poller = new Poller();
const chart = new Chart();
const redraws = new Map();
let lastSeen = null;
let lastStatus = null;

function watch(path, seconds, render, ...ids) {
  poller.add(path, seconds, (data) => {
    redraws.set(path, () => render(data));
    render(data);
  }, (reason) => {
    if (redraws.has(path)) return; // keep the last figures
    for (const id of ids) show(id, emptyState("This could not be loaded:", `${reason}.`));
  });
}

poller.add("status", 1, (status) => {
  lastSeen = Date.now() / 1000;
  lastStatus = status;
  showStatus(status);
  redraws.get("cluster")?.();
}, (reason) => showUnreachable(reason, lastSeen));
watch("swarms", 1, showTransfers, "transfers");
watch("history", 2, (history) => chart.update(history), "chart");
watch("recent", 3, showRecent, "downloads", "problems");
watch("members", 5, showMembers, "members");
watch("names?nodes=*", 15, showContent, "content");
watch("cluster", 15, (cluster) => showCluster(cluster, lastStatus), "cluster");

byId("members-filter").addEventListener("input", () => redraws.get("members")());

document.addEventListener("click", (event) => {
  const key = event.target.closest("[data-list]")?.dataset.list;
  if (key === undefined) return;
  toggleList(key);
  for (const redraw of redraws.values()) redraw();
});

byId("freeze").addEventListener("click", () => {
  poller.frozen = !poller.frozen;
  show("freeze", poller.frozen ? "Resume updates" : "Freeze this page");
  if (poller.frozen) showFrozen();
});
