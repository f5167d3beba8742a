/** Where one server is reached. */
export interface ServerEndpoint {
  readonly name: string;
  readonly apiUrl: string;
  readonly etcdUrl: string;
  readonly peerUrl: string;
  /** The member's id, in hexadecimal. Absent in lists that 0.2.0 stored. */
  readonly id?: string;
  /** How often the server has changed its address. Of two entries for one member, the higher count is current. */
  readonly moves?: number;
}

/** `HOST:PORT`, with brackets around an IPv6 address. */
export function hostPort(host: string, port: string | number): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

/** The host of a URL, without the brackets of an IPv6 address. */
export function addressOf(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, "");
}

/** A member of the store, as the etcd port lists it. */
interface ListedMember {
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

/** The store does not know the API's port, which is the same on all servers. */
export function memberEndpoint({ id, name, peerUrls, clientUrls }: ListedMember, apiPort: number): ServerEndpoint {
  const [peerUrl = ""] = peerUrls;
  const [etcdUrl = ""] = clientUrls;
  return { name, apiUrl: `https://${hostPort(addressOf(peerUrl), apiPort)}`, etcdUrl, peerUrl, id: id.toString(16) };
}

/** How many more voters may fail before the quorum is lost. */
export function failuresTolerated(voters: number, available: number): number {
  return Math.max(0, available - (Math.floor(voters / 2) + 1));
}
