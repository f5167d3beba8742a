// What may be wrong with a third-party network. Routes can come from elsewhere, so these are no problems. Pure.
import type { StatusFacts } from "./facts.ts";

export function networkWarnings({ reports, api }: StatusFacts): readonly string[] {
  // A local cluster lists no servers.
  const unrouted = reports.filter(
    ({ name, role, servers, settings }) =>
      role === "server" &&
      servers.length > 0 &&
      settings.inEffect["pod-routing"] === "none" &&
      api?.nodes.every((node) => node.name !== name) === true,
  );
  if (unrouted.length === 0) return [];
  const names = unrouted.map(({ name }) => name).join(", ");
  return [
    `with pod-routing none, a network provider connects only nodes, so ${names} cannot reach webhooks or aggregated APIs; ` +
      "start each with --worker, or route the pod network to it",
  ];
}
