// Bounds the rules of one namespace. Each Service has its own limits, but a few pods behind many Services with many ports
// would still need more rules than a node can hold.
import type { ServiceState } from "./plan-rules.ts";
import { type RuleProblem, serviceReference, serviceSize } from "./screening.ts";

/** In the unit of `serviceSize`. */
const namespaceSizeMax = 250_000;

interface Share {
  readonly sizes: Map<string, number>;
  total: number;
  excluded: ReadonlySet<string>;
}

/** Past the limit, a namespace's largest Services get no rules. Every node leaves out the same ones. */
export class NamespaceShares {
  readonly #shares = new Map<string, Share>();

  /**
   * Records the present size of the changed Services.
   *
   * @param changed keys of the form `namespace/name`
   * @returns the keys whose `problems` have changed
   */
  update(changed: Iterable<string>, stateOf: (key: string) => ServiceState): readonly string[] {
    const touched = new Set<Share>();
    for (const key of changed) {
      const share = this.#shares.get(namespaceOf(key)) ?? { sizes: new Map(), total: 0, excluded: new Set() };
      const size = serviceSize(stateOf(key));
      share.total += size - (share.sizes.get(key) ?? 0);
      if (size === 0) share.sizes.delete(key);
      else share.sizes.set(key, size);
      if (share.total === 0) this.#shares.delete(namespaceOf(key));
      else this.#shares.set(namespaceOf(key), share);
      touched.add(share);
    }
    return [...touched].flatMap((share) => {
      const before = share.excluded;
      share.excluded = excludedFrom(share);
      return [...before, ...share.excluded].filter((key) => before.has(key) !== share.excluded.has(key));
    });
  }

  /** @returns undefined if the Service may have its rules */
  problems(key: string, { services }: ServiceState): readonly RuleProblem[] | undefined {
    if (this.#shares.get(namespaceOf(key))?.excluded.has(key) !== true) return undefined;
    const cause = `the ports times the endpoints and addresses of its namespace's Services exceed ${namespaceSizeMax}`;
    const message = `The Service has no rules: ${cause}, and it is among the largest; use fewer ports or Services`;
    return services.map((service) => ({ object: serviceReference(service), reason: "TooManyRules", message }));
  }
}

function namespaceOf(key: string): string {
  return key.slice(0, key.indexOf("/"));
}

function excludedFrom({ sizes, total }: Share): ReadonlySet<string> {
  const excluded = new Set<string>();
  if (total <= namespaceSizeMax) return excluded;
  let left = total;
  for (const [key, size] of [...sizes].sort(([a, ofA], [b, ofB]) => ofB - ofA || (a < b ? 1 : -1))) {
    if (left <= namespaceSizeMax) break;
    excluded.add(key);
    left -= size;
  }
  return excluded;
}
