// Decides which name and address a host may have. They go into a serving certificate from the cluster's CA, which must
// not be valid for the API or for another host. Everything is compared as TLS clients compare it: in canonical form.
import { canonicalAddress, containsAddress, isBehindRouter } from "@triarch/apimachinery";
import { apiServerNames, usesWireGuard } from "@triarch/host-files";
import { clusterNetworks, typedSettings, type HostRole, type Settings } from "@triarch/plans";
import { HttpFailure } from "@triarch/supervisor";

/** The names that a host has or requests. */
export interface HostIdentity {
  readonly name: string;
  readonly role: HostRole;
  readonly address: string;
  /** A server's extra names and addresses in the API's certificate. */
  readonly apiNames?: readonly string[] | undefined;
}

/** Unspecified, link-local, multicast, reserved and broadcast addresses. The ranges leave out `::1`. */
const unusableRanges = ["0.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3", "::/128", "fe80::/10", "ff00::/8"];
const loopbackRanges = ["127.0.0.0/8", "::1/128"];
/** Clients on a server reach its API at these. */
const localApiAddresses = ["127.0.0.1", "::1"];

const addressRemedy = "choose another --advertise-address, or remove its owner first";

/** The address is recorded for another host. */
export class AddressTaken extends HttpFailure {
  readonly owner: HostIdentity;

  constructor(address: string, owner: HostIdentity) {
    super(409, `the address ${address} is already in use by ${describeHost(owner)}`, addressRemedy);
    this.owner = owner;
  }
}

function describeHost({ role, name }: HostIdentity): string {
  return `${role === "server" ? "server" : "node"} ${name}`;
}

/** Whether a certificate for one value is accepted for the other. Either may be a wildcard such as `*.example.test`. */
export function namesOverlap(left: string, right: string): boolean {
  const [a, b] = [canonicalName(left), canonicalName(right)];
  return a === b || a === wildcardOver(b) || b === wildcardOver(a);
}

function canonicalName(value: string): string {
  return canonicalAddress(value) ?? value.toLowerCase().replace(/\.$/, "");
}

function wildcardOver(name: string): string {
  return name.replace(/^[^.]+(?=\.)/, "*");
}

/**
 * @param others the servers, and every other present host whose names could collide
 * @throws HttpFailure 409 that names the owner and the remedy
 */
export function requireFreeIdentity(host: HostIdentity, settings: Settings, others: readonly HostIdentity[]): void {
  requireUsableAddress(host, settings, others);
  if (isReservedName(host, settings)) throw nameReserved(host.name);
  for (const other of others) {
    if (other.name === host.name) continue;
    if (namesOverlap(host.address, other.address)) throw new AddressTaken(host.address, other);
    if (host.role === "agent" && other.role === "server")
      requireNotApi(host, [other.address, ...(other.apiNames ?? [])]);
    const taken =
      host.role === "server" && other.role === "agent" ? overlapWith(other, host.apiNames ?? []) : undefined;
    if (taken !== undefined) {
      const message = `--tls-san ${taken} is valid for ${describeHost(other)}, which could pose as the API`;
      throw new HttpFailure(409, message, "choose another --tls-san, or remove that node first");
    }
  }
  if (host.role === "agent") requireNotApi(host, [...apiServerNames(settings), ...localApiAddresses]);
}

/** The first of `apiNames` that the host's certificate is valid for. */
export function overlapWith({ name, address }: HostIdentity, apiNames: readonly string[]): string | undefined {
  return apiNames.find((apiName) => namesOverlap(name, apiName) || namesOverlap(address, apiName));
}

function requireNotApi({ name, address }: HostIdentity, apiNames: readonly string[]): void {
  if (apiNames.some((apiName) => namesOverlap(name, apiName))) throw nameReserved(name);
  if (apiNames.some((apiName) => namesOverlap(address, apiName))) throw addressInUse(address, "the API");
}

function requireUsableAddress(
  { address, role }: HostIdentity,
  settings: Settings,
  others: readonly HostIdentity[],
): void {
  const unusable = (cause: string) =>
    new HttpFailure(409, `the address ${address} ${cause}`, "choose another --advertise-address");
  const isIn = (ranges: readonly string[], candidate: string) =>
    ranges.some((cidr) => containsAddress(cidr, candidate));
  const canonical = canonicalAddress(address);
  if (canonical !== address) throw unusable(`must be written as ${canonical}`);
  if (role === "agent" && isBehindRouter({ address })) {
    const remedy = "run `triarch config set pod-routing wireguard` first";
    if (!usesWireGuard(settings)) throw new HttpFailure(409, "--behind-router needs pod-routing wireguard", remedy);
  } else if (isIn(unusableRanges, address)) throw unusable("is not a unicast address that other hosts can reach");
  const sharesMachine = others.some((other) => other.role === "server" && isIn(loopbackRanges, other.address));
  if (isIn(loopbackRanges, address) && !sharesMachine)
    throw unusable("is a loopback address, and the servers' are not");
  for (const { name: range, cidrs } of clusterNetworks(settings)) {
    if (isIn(cidrs, address)) throw addressInUse(address, `--${range}`);
  }
}

/** Names that lead to Services, pods, the local machine or the identity provider, and addresses of other hosts. */
function isReservedName({ name, address }: HostIdentity, settings: Settings): boolean {
  const domain = typedSettings(settings).clusterDomain;
  const suffixes = [".svc", ".localhost", `.svc.${domain}`, `.pod.${domain}`];
  if (suffixes.some((suffix) => name.endsWith(suffix)) || name.includes(".svc.")) return true;
  if (name === URL.parse(typedSettings(settings).oidcIssuerUrl ?? "")?.hostname) return true;
  return canonicalAddress(name) !== undefined && name !== address;
}

function nameReserved(name: string): HttpFailure {
  return new HttpFailure(409, `the name ${name} is reserved`, "choose another --name");
}

function addressInUse(address: string, owner: string): HttpFailure {
  return new HttpFailure(409, `the address ${address} is already in use by ${owner}`, addressRemedy);
}
