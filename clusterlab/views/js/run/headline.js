// The line above a cluster: who leads, who is down and who is cut off.

import { leads } from "../dom.js";

const NAMES_MAX = 2; // more nodes than this are counted

const plural = (role) => role.replace(/r$/, "rs").replace(/y$/, "ies");

function clause(names, state) {
  if (!names.length) return "";
  if (names.length > NAMES_MAX) return `${names.length} nodes are ${state}`;
  return `${names.join(" and ")} ${names.length === 1 ? "is" : "are"} ${state}`;
}

// A leader may be unable to serve requests, so a stalled client takes its place.
function leadership(model) {
  const stalled = model.longestWait();
  if (stalled) return [`No reply to ${stalled[0]} for ${(stalled[1] / 1000).toFixed(1)} s`];
  const byRole = Map.groupBy(model.leaders(), (node) => node.role);
  const vacant = model.roles.find(leads);
  if (!byRole.size) return vacant ? [`No node is ${vacant}`] : [];
  return [...byRole].map(([role, nodes]) =>
    clause(nodes.map((node) => node.name).sort(), nodes.length > 1 ? plural(role) : role),
  );
}

export function headlineOf(model) {
  const { servers } = model;
  const having = (flag) => servers.filter((name) => model.nodes.get(name)[flag]);
  const faults = [
    clause(having("dead"), "down"),
    clause(having("paused"), "paused"),
    clause(having("isolated"), "isolated"),
    model.groups.length > 1 ? "Network partition" : "",
  ].filter(Boolean);
  return [...leadership(model), ...(faults.length ? faults : [`${servers.length} of ${servers.length} up`])].join(
    " · ",
  );
}
