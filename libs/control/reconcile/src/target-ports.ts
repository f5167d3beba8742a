// Resolves a Service's ports on its pods. Pods that declare the same numbers for its named ports are resolved once.
import type { Pod, Service, ServicePort } from "@triarch/apimachinery";

/** A Service's ports times the different ways in which its pods number them. kube-proxy serves no more than this. */
const resolvedPortsMax = 100_000;

export interface TargetPort {
  readonly port: ServicePort;
  readonly target: number;
}

export class TooManyPortsError extends Error {
  override readonly name = "TooManyPortsError";
  readonly code = "TooManyPorts";
}

/**
 * Returns a function that gives `convert` of the ports that resolve on a pod, sorted by name. It throws
 * TooManyPortsError past `resolvedPortsMax`.
 */
export function portResolver<T>(service: Service, convert: (ports: readonly TargetPort[]) => T): (pod: Pod) => T {
  const ports = (service.spec?.ports ?? []).toSorted((left, right) =>
    (left.name ?? "") < (right.name ?? "") ? -1 : 1,
  );
  const wanted = new Set(
    ports.flatMap(({ targetPort: name, protocol }) => (typeof name === "string" ? [portKey(name, protocol)] : [])),
  );
  const known = new Map<string, T>();
  return (pod) => {
    const declared = declaredPorts(wanted.size === 0 ? {} : pod);
    const key = [...declared].filter(([name]) => wanted.has(name)).join();
    const found = known.get(key);
    if (found !== undefined) return found;
    if ((known.size + 1) * ports.length > resolvedPortsMax) {
      const cause = `its ports times the different numberings of its named ports exceed ${resolvedPortsMax}`;
      throw new TooManyPortsError(`The Service's endpoints are not updated: ${cause}; split the Service`);
    }
    const made = convert(
      ports.flatMap((port) => {
        const target = targetPort(port, pod, declared);
        return target === undefined ? [] : [{ port, target }];
      }),
    );
    known.set(key, made);
    return made;
  };
}

/** A named port resolves to the first container port with that name and protocol. */
function targetPort(port: ServicePort, pod: Pod, declared = declaredPorts(pod)): number | undefined {
  const { targetPort: target = 0, protocol } = port;
  return typeof target === "string" ? declared.get(portKey(target, protocol)) : target || port.port;
}

function declaredPorts({ spec }: Pod): ReadonlyMap<string, number> {
  const declared = new Map<string, number>();
  const restartable = (spec?.initContainers ?? []).filter((container) => container.restartPolicy === "Always");
  for (const { ports = [] } of [...(spec?.containers ?? []), ...restartable]) {
    for (const { name, protocol, containerPort } of ports) {
      if (name !== undefined && !declared.has(portKey(name, protocol)))
        declared.set(portKey(name, protocol), containerPort);
    }
  }
  return declared;
}

function portKey(name: string, protocol = "TCP"): string {
  return `${name}/${protocol}`;
}
