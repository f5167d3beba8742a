// The pod addresses of this node to which a Service may still send requests: those that the API shows for a pod, and
// those that it has shown recently, because every node's rules lag behind it. Pure.
import type { Pod } from "@triarch/apimachinery";
import { configAnnotations, isTerminal, uidOf } from "./pod-containers.ts";

/** The holder of an address that is known only from the disk. */
const unknownPod = "";

export class AddressClaims {
  readonly #lingerMs: number;
  /** By pod uid; bounded by the pods of the node. */
  readonly #shown = new Map<string, readonly string[]>();
  /** By address, the oldest first; each goes after `lingerMs`. */
  readonly #former = new Map<string, { readonly uid: string; readonly sinceMs: number }>();

  constructor(lingerMs: number) {
    this.#lingerMs = lingerMs;
  }

  /** Until the API has been read, any address that the node had may be shown there. Pass none once it has. */
  setInherited(addresses: readonly string[], nowMs: number): void {
    this.#show(unknownPod, addresses, nowMs);
  }

  update(pod: Pod, nowMs: number): void {
    const { podIP, podIPs = [] } = pod.status ?? {};
    const addresses = new Set([podIP ?? "", ...podIPs.map(({ ip }) => ip)].filter((address) => address !== ""));
    this.#show(holderOf(pod), pod.spec?.hostNetwork === true || isTerminal(pod.status) ? [] : [...addresses], nowMs);
  }

  remove(pod: Pod, nowMs: number): void {
    this.#show(holderOf(pod), [], nowMs);
  }

  /** @param exceptUid leaves out what only this pod claims */
  claimed(nowMs: number, exceptUid?: string): Set<string> {
    this.expire(nowMs - this.#lingerMs);
    const shown = [...this.#shown].flatMap(([uid, addresses]) => (uid === exceptUid ? [] : addresses));
    const former = [...this.#former].flatMap(([address, { uid }]) => (uid === exceptUid ? [] : address));
    return new Set([...shown, ...former]);
  }

  /** Frees the addresses that the API has not shown since then. */
  expire(atMs: number): void {
    for (const [address, { sinceMs }] of this.#former) {
      if (sinceMs > atMs) return;
      this.#former.delete(address);
    }
  }

  #show(uid: string, addresses: readonly string[], nowMs: number): void {
    this.expire(nowMs - this.#lingerMs);
    for (const address of this.#shown.get(uid) ?? []) {
      if (addresses.includes(address)) continue;
      this.#former.delete(address);
      this.#former.set(address, { uid, sinceMs: nowMs });
    }
    // The API has said whose it is.
    for (const address of addresses) if (this.#former.get(address)?.uid === unknownPod) this.#former.delete(address);
    if (addresses.length === 0) this.#shown.delete(uid);
    else this.#shown.set(uid, addresses);
  }
}

/** A mirror pod shows the address of the static pod whose uid it names. */
function holderOf(pod: Pod): string {
  return pod.metadata?.annotations?.[configAnnotations.mirror] || uidOf(pod);
}
