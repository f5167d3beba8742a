// Gives `nginxRestrictionLabel` to the Ingresses that admission has not labelled: those that were stored before the
// built-in ingress was turned on, or by an earlier release.
import { findResource } from "@triarch/api";
import type { ResourceStore } from "@triarch/api-storage";
import { type Ingress, nginxRestrictionLabel, nginxRestrictions, typed } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import type { ObjectApplier } from "./object-applier.ts";

export class IngressLabeller {
  readonly #store: ResourceStore;
  readonly #applier: ObjectApplier;
  /** Every Ingress that was last changed at or before this revision has the label if it needs it. */
  #checkedRevision = 0;

  constructor(store: ResourceStore, applier: ObjectApplier) {
    this.#store = store;
    this.#applier = applier;
  }

  /** Cost: O(Ingresses), and only the changed ones are decoded. @returns a problem for each one that lacks the label */
  async label(): Promise<readonly string[]> {
    const ingresses = assertDefined(findResource("networking.k8s.io", "v1", "ingresses"), "no ingresses are served");
    const { items } = await this.#store.list(ingresses, { resourceVersion: "0" });
    const changed = items.filter(({ modRevision }) => modRevision > this.#checkedRevision);
    const problems: string[] = [];
    for (const item of changed) {
      const { annotations = {}, labels = {} } = typed<Ingress>(item.object()).metadata ?? {};
      if (nginxRestrictionLabel in labels || nginxRestrictions(annotations).length === 0) continue;
      const problem = await this.#applier.label(ingresses, item, { [nginxRestrictionLabel]: "true" });
      if (problem !== undefined)
        problems.push(
          `Ingress ${item.namespace}/${item.name} has a restriction that Traefik ignores, and cannot get the label ${nginxRestrictionLabel}: ${problem}`,
        );
    }
    if (problems.length === 0)
      this.#checkedRevision = changed.reduce((max, item) => Math.max(max, item.modRevision), this.#checkedRevision);
    return problems;
  }
}
