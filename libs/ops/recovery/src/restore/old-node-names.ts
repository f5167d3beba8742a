// A host takes over an old node only under its exact name. After a mismatch, the pods that need the node's labels or
// volumes would stay Pending.
import type { MoveChange } from "@triarch/migration";
import { OperationError } from "@triarch/reporting";

const listedNodesMax = 5;

/** The nodes that a restore creates. */
export type NewNodes =
  { readonly kind: "server"; readonly name: string } | { readonly kind: "local"; readonly names: readonly string[] };

/**
 * @param isNamed `--name` gave the server's name
 * @throws OperationError "usage" if the server takes over no old node, unless the operator clearly means a new one
 */
export function requireOldNodeName(changes: readonly MoveChange[], nodes: NewNodes, isNamed: boolean): void {
  const oldNames = unmatchedNames(changes, nodes);
  if (nodes.kind === "local" || oldNames.length === 0) return;
  // Distributions differ in whether a node's name includes the domain.
  const similar = oldNames.filter((name) => withoutDomain(name) === withoutDomain(nodes.name));
  if (isNamed && similar.length === 0) return;
  const candidates = similar.length > 0 ? similar : oldNames;
  throw new OperationError("usage", `this server is named ${nodes.name}, and no old node is (${listed(oldNames)})`, {
    remedy: `pass --name ${candidates.length === 1 ? candidates.join() : "NODE"} to take over that node with its labels and volumes, or --name with a new name to add a node`,
  });
}

/** @returns lines for the operator, or none if a new node takes over an old one */
export function nodeNameWarning(changes: readonly MoveChange[], nodes: NewNodes): string[] {
  const oldNames = unmatchedNames(changes, nodes);
  if (oldNames.length === 0) return [];
  const isLocal = nodes.kind === "local";
  return [
    isLocal
      ? `warning: no node of this local cluster has the name of an old node (${listed(oldNames)}).`
      : `warning: this server is named ${nodes.name}, and no old node is (${listed(oldNames)}).`,
    "  Pods that need an old node's labels or volumes stay Pending until a host has its name.",
    isLocal
      ? "  To take one over, restore as a server, with --name and --advertise-address."
      : "  Join each machine that replaces one with --name and that name.",
  ];
}

/** The old nodes' names, or none if a new node has one of them. */
function unmatchedNames(changes: readonly MoveChange[], nodes: NewNodes): string[] {
  const oldNames = changes
    .filter(({ action, source }) => action === "adapt" && source.group === "" && source.kind === "Node")
    .map(({ source }) => source.name);
  const newNames = nodes.kind === "server" ? [nodes.name] : nodes.names;
  return newNames.some((name) => oldNames.includes(name)) ? [] : oldNames;
}

function withoutDomain(name: string): string {
  return name.replace(/\..*/, "");
}

function listed(names: readonly string[]): string {
  const more = names.length > listedNodesMax ? ` and ${names.length - listedNodesMax} more` : "";
  return names.toSorted().slice(0, listedNodesMax).join(", ") + more;
}
