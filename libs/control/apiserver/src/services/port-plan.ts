// Plans a Service's node ports: those that it specifies, and those to allocate dynamically.
import { needsNodePort } from "@triarch/api";
import { isObject, type JsonObject, listAt, type MutableObject, numberAt } from "@triarch/apimachinery";

export interface PortPlan {
  /** The specified node ports, in allocation order. `index` refers to `spec.ports`. */
  readonly named: readonly { readonly index: number; readonly nodePort: number }[];
  /** Each group of ports shares one newly allocated node port. */
  readonly open: readonly (readonly MutableObject[])[];
}

/** In a new Service, ports with the same number and different protocols share one node port. */
export function planNewPorts(spec: MutableObject): PortPlan {
  const ports = portsWithNodePort(spec);
  const named: { index: number; nodePort: number }[] = [];
  const open = new Map<unknown, MutableObject[]>();
  const given = new Map<unknown, number>();
  const explicit = Map.groupBy(
    ports.filter((port) => nodePortOf(port) !== 0),
    (port): unknown => port["port"],
  );
  ports.forEach((port, index) => {
    const [number, nodePort] = [port["port"], nodePortOf(port)];
    if (nodePort === 0 && !givesNodePorts(spec)) return;
    const shared = given.get(number);
    if (shared === undefined) {
      const wanted = nodePortOf(explicit.get(number)?.[0]);
      if (wanted === 0) {
        const waiting = open.get(number) ?? [];
        waiting.push(port);
        open.set(number, waiting);
        return;
      }
      port["nodePort"] = wanted;
      given.set(number, wanted);
      named.push({ index, nodePort: wanted });
    } else if (nodePort === 0) port["nodePort"] = shared;
    else if (nodePort !== shared) named.push({ index, nodePort });
  });
  return { named, open: [...open.values()] };
}

/** @param held node ports that the service has already */
export function planChangedPorts(spec: MutableObject, held: readonly number[]): PortPlan {
  const known = new Set(held);
  const named: { index: number; nodePort: number }[] = [];
  const open: MutableObject[][] = [];
  portsWithNodePort(spec).forEach((port, index) => {
    const nodePort = nodePortOf(port);
    if (nodePort === 0) {
      if (givesNodePorts(spec)) open.push([port]);
    } else if (!known.has(nodePort)) {
      named.push({ index, nodePort });
      known.add(nodePort);
    }
  });
  return { named, open };
}

function portsWithNodePort(spec: MutableObject): readonly MutableObject[] {
  return needsNodePort(spec) ? (listAt(spec, "ports").filter(isObject) as MutableObject[]) : [];
}

/** A load balancer that routes directly to pods can opt out of node ports, except those that it specifies. */
function givesNodePorts(spec: JsonObject): boolean {
  return spec["allocateLoadBalancerNodePorts"] !== false || spec["type"] === "NodePort";
}

function nodePortOf(port: JsonObject | undefined): number {
  return port === undefined ? 0 : (numberAt(port, "nodePort") ?? 0);
}
