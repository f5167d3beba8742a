// The devices in a trial: a pod that is removed frees its claims, and a successor gets new ones from its templates.
import type { Pod, PodResourceClaim } from "@triarch/apimachinery";
import { type Claim, DeviceInventory, podClaimKeys, podConsumer } from "@triarch/device-allocation";
import { nameOf, uidOf } from "@triarch/reconcile";
import type { DeviceBinding } from "@triarch/scheduling";
import { type DeviceState, keyOf, namespaceOf } from "./cluster-state.ts";

export class TrialDevices {
  readonly inventory = new DeviceInventory();
  readonly #templates: ReadonlyMap<string, Claim["spec"]>;
  /** The claims as they were before the trial changed them. */
  readonly #originals = new Map<string, Claim | undefined>();

  constructor({ slices, classes, taintRules, claims, templates }: DeviceState) {
    for (const slice of slices) this.inventory.catalog.setSlice(nameOf(slice), slice);
    for (const rule of taintRules) this.inventory.catalog.setRule(nameOf(rule), rule);
    for (const deviceClass of classes) this.inventory.setClass(nameOf(deviceClass), deviceClass);
    for (const claim of claims) this.inventory.setClaim(keyOf(claim), claim);
    this.#templates = new Map(templates.map((template) => [keyOf(template), template.spec?.spec ?? {}]));
  }

  /** A pod that stays terminating keeps its devices, so this is only for one that is gone. */
  release(pod: Pod): void {
    for (const key of podClaimKeys(pod)) {
      const claim = this.inventory.claim(key);
      const reservedFor = claim?.status?.reservedFor?.filter(({ uid }) => uid !== uidOf(pod));
      if (claim === undefined || reservedFor === undefined) continue;
      this.#set(key, { ...claim, status: reservedFor.length === 0 ? {} : { ...claim.status, reservedFor } });
    }
  }

  /** Creates the claims of the successor's templates. @returns the successor, which names them */
  withOwnClaims(successor: Pod): Pod {
    const { spec } = successor;
    if (spec?.resourceClaims === undefined) return successor;
    const namespace = namespaceOf(successor);
    const resourceClaims = spec.resourceClaims.map((entry): PodResourceClaim => {
      const claimSpec = this.#templates.get(`${namespace}/${entry.resourceClaimTemplateName}`);
      if (entry.resourceClaimTemplateName === undefined || claimSpec === undefined) return entry;
      const claim = { metadata: { namespace, name: `${nameOf(successor)}/${entry.name}` }, spec: claimSpec };
      this.#set(keyOf(claim), claim);
      return { name: entry.name, resourceClaimName: nameOf(claim) };
    });
    return { ...successor, spec: { ...spec, resourceClaims } };
  }

  reserve(successor: Pod, bindings: readonly DeviceBinding[]): void {
    for (const { claim, allocation = claim.status?.allocation, mappings } of bindings) {
      const key = mappings === undefined ? keyOf(claim) : `${keyOf(successor)}/${nameOf(claim)}`;
      const reservedFor = [...(claim.status?.reservedFor ?? []), podConsumer(successor)];
      this.#set(key, { ...claim, status: { ...claim.status, ...(allocation && { allocation }), reservedFor } });
    }
  }

  /** Ends the trial. */
  undo(): void {
    for (const [key, claim] of this.#originals) this.inventory.setClaim(key, claim);
    this.#originals.clear();
  }

  #set(key: string, claim: Claim): void {
    if (!this.#originals.has(key)) this.#originals.set(key, this.inventory.claim(key));
    this.inventory.setClaim(key, claim);
  }
}
