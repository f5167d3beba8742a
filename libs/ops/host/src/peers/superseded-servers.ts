// The servers that a restore has left out, such as one that joined after the restored point. Each says so before it exits.
import { BoundedMap, type Clock } from "@triarch/base";
import type { UnregisteredHost } from "@triarch/plans";

/** Under systemd, such a server calls again at each restart. */
const reportedForMs = 180_000;
/** Past this, the one that has been silent longest is dropped. */
const serversMax = 16;

export class SupersededServers {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #calledAtMs = new BoundedMap<string, number>(serversMax);

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  heardFrom(name: string, isSuperseded: boolean): void {
    this.#calledAtMs.delete(name);
    if (isSuperseded) this.#calledAtMs.set(name, this.#clock.monotonicMs());
  }

  /** @param members one of them may have been rebuilt under the name of a caller, which then must not rejoin */
  recent(members: readonly { readonly name: string }[]): UnregisteredHost[] {
    const sinceMs = this.#clock.monotonicMs() - reportedForMs;
    return [...this.#calledAtMs]
      .filter(([name, atMs]) => atMs >= sinceMs && !members.some((member) => member.name === name))
      .map(([name]) => ({ name, hasNode: false, isServer: true }));
  }
}
