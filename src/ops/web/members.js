// The members by zone. A large cluster shows a few of each zone, first this node and those that need attention.
import { byId, element, show } from "./dom.js";
import * as format from "./format.js";
import { emptyState, foldedList } from "./widgets.js";

const MEMBERS_SHOWN = 18;
const MEMBERS_SHOWN_PER_ZONE_MIN = 3;
const ZONES_SHOWN = 6;
const SEARCH_FROM_MEMBERS = 10;
// In the order of display.
const CONDITIONS = { faulty: "bad", incompatible: "bad", suspect: "warn", draining: "warn", alive: "good", left: "idle" };

const compareNames = new Intl.Collator("en", { numeric: true }).compare;

function condition(member) {
  if (member.state !== "alive") return member.state;
  if (!member.compatible) return "incompatible";
  return member.draining ? "draining" : "alive";
}

const rank = (member) => (member.self ? -1 : Object.keys(CONDITIONS).indexOf(condition(member)));

const needsAttention = (members) => members.some((member) => ["bad", "warn"].includes(CONDITIONS[condition(member)]));

/** "4 alive · 1 suspect" */
function summary(members) {
  return format.facts(...["alive", "draining", "suspect", "incompatible", "faulty", "left"].map((name) => {
    const found = members.filter((member) => condition(member) === name).length;
    return found && `${format.number(found)} ${name}`;
  }));
}

function chip(member) {
  const state = condition(member);
  const note = format.facts(member.self && "this node", state !== "alive" && state);
  return element(`li.badge.${CONDITIONS[state]}`, { title: member.addresses.join(", ") },
    element("bdi.name", member.name), note && element("span.quiet", ` ${note}`));
}

function byZone(members) {
  const zones = new Map();
  for (const member of members.sort((a, b) => rank(a) - rank(b) || compareNames(a.name, b.name))) {
    if (!zones.has(member.zone)) zones.set(member.zone, []);
    zones.get(member.zone).push(member);
  }
  const sorted = [...zones].sort(([a], [b]) => compareNames(a, b));
  return zones.size > ZONES_SHOWN ? sorted.sort(([, a], [, b]) => needsAttention(b) - needsAttention(a)) : sorted;
}

export function showMembers({ members }) {
  const wanted = byId("members-filter").value.trim().toLowerCase();
  const matches = (member) => [member.name, member.zone, condition(member), ...member.addresses]
    .some((text) => text.toLowerCase().includes(wanted));
  const zones = byZone(members.filter(matches));
  const limit = Math.max(MEMBERS_SHOWN_PER_ZONE_MIN, Math.floor(MEMBERS_SHOWN / zones.length));
  byId("members-search").hidden = members.length < SEARCH_FROM_MEMBERS && !wanted;
  show("members-summary", summary(members));
  show("members",
    foldedList("ul.rows", "zones", zones, ZONES_SHOWN, ([zone, inZone]) => element("li",
      element("div.line", element("h3", zone ? element("bdi", zone) : "No zone"), element("span.quiet", summary(inZone))),
      foldedList("ul.chips", `zone ${zone}`, inZone, limit, chip))),
    zones.length === 0 && emptyState("No member matches the filter.", ""),
    members.length === 1 && emptyState("This node is alone.", "If it should have peers, run “waggle doctor” on it."));
}
