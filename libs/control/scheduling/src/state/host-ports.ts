import type { HostPort } from "./pod-shape.ts";

/** The host ports in use on one node. */
export class HostPorts {
  /** By port and protocol, how many pods use each address. */
  readonly #users = new Map<string, Map<string, number>>();

  add({ ip, port, protocol }: HostPort, delta: 1 | -1): void {
    const key = `${port}/${protocol}`;
    const byIp = this.#users.get(key) ?? new Map<string, number>();
    const count = (byIp.get(ip) ?? 0) + delta;
    if (count === 0) byIp.delete(ip);
    else byIp.set(ip, count);
    if (byIp.size === 0) this.#users.delete(key);
    else this.#users.set(key, byIp);
  }

  conflictsWith(wanted: readonly HostPort[]): boolean {
    if (this.#users.size === 0) return false;
    return wanted.some(({ ip, port, protocol }) => {
      const byIp = this.#users.get(`${port}/${protocol}`);
      return byIp !== undefined && (ip === "" || byIp.has("") || byIp.has(ip));
    });
  }
}
