// A server's side of POST /v1/places and POST /v1/wireguard.
import type { IncomingMessage } from "node:http";
import { parseHostPlace, parseWireGuardKey, type HostPlace } from "@triarch/apimachinery";
import { hostOfCertificate, isCertificateRevoked, nodeNameOf, type CertificateHost } from "@triarch/auth";
import { BoundedMap } from "@triarch/base";
import { HostRegistry } from "@triarch/cluster-api";
import { isDnsName, placeOf } from "@triarch/host-files";
import { HttpFailure, readJson } from "@triarch/supervisor";
import { confirmedAddressAnnotation, type HostObjects } from "../controllers/host-objects.ts";
import type { InstalledHost } from "../installed/installed-host.ts";
import { callerOf, isAdministrator, requireAdministrator } from "./supervisor-port.ts";
import { addressEvidence, describeUnprovenAddress } from "../join/address-evidence.ts";
import { withPlacesOf, type PlacesMessage } from "../join/server-places.ts";

const bodyBytesMax = 8 * 1024;
/** Each publication makes every host change its device. */
const agentIntervalMsMin = 2_000;
const agentsMax = 5_000;

/** POST /v1/wireguard. */
export interface PublishRequest {
  /** Only that of a server counts. An agent's comes from its certificate. */
  readonly name: string;
  readonly place: HostPlace;
  readonly key: unknown;
}

export class SiteRoutes {
  readonly #host: InstalledHost;
  readonly #hosts: () => HostObjects | undefined;
  readonly #publishedAtMs = new BoundedMap<string, number>(agentsMax);

  constructor(host: InstalledHost, hosts: () => HostObjects | undefined) {
    this.#host = host;
    this.#hosts = hosts;
  }

  /** An agent only reads. */
  async places(request: IncomingMessage): Promise<PlacesMessage> {
    if (agentOf(request) === undefined) requireAdministrator(request, "the servers' places");
    const message = Object(await readJson(request, bodyBytesMax)) as PlacesMessage;
    if (isAdministrator(request)) await this.#host.setServerPlaces((known) => withPlacesOf(known, message));
    return { own: placeOf(this.#host.spec), servers: this.#host.spec.serverPlaces };
  }

  async publish(request: IncomingMessage): Promise<void> {
    const agent = agentOf(request);
    if (agent === undefined) requireAdministrator(request, "WireGuard keys");
    const body = Object(await readJson(request, bodyBytesMax)) as Partial<PublishRequest>;
    const [claimed, key] = [parseHostPlace(body.place), parseWireGuardKey(body.key)];
    const name = agent?.name ?? body.name;
    if (claimed === undefined || key === undefined || typeof name !== "string" || !isDnsName(name))
      throw new HttpFailure(400, "the name, the addresses or the key are malformed");
    const place = agent === undefined ? claimed : await this.#agentPlace(agent, claimed, request);
    const outcome = await this.#hosts()?.writeWireGuard(name, { ...place, ...key });
    if (outcome === "taken")
      throw new HttpFailure(
        409,
        "another host has this key",
        "stop triarch, and delete `wireguard/` in its data directory",
      );
    if (outcome !== "written") throw new HttpFailure(503, `the Host object of ${name} does not exist yet`);
  }

  async #agentPlace(agent: CertificateHost, claimed: HostPlace, request: IncomingMessage): Promise<HostPlace> {
    const { platform, topology, spec } = this.#host;
    this.#limitRate(agent.name);
    const registry = HostRegistry.of(platform, topology);
    const [record, node] = await Promise.all([registry.get(agent.name), registry.node(agent.name)]);
    if (record?.role !== "agent" || isCertificateRevoked(agent, record, node?.metadata?.uid))
      throw new HttpFailure(401, `${agent.name} is not a member of the cluster`);
    if (claimed.address !== record.address)
      throw new HttpFailure(409, `${agent.name} has joined with the address ${record.address}, not ${claimed.address}`);
    const place = { address: record.address, site: claimed.site, privateAddress: claimed.privateAddress };
    const source = request.socket.remoteAddress ?? "";
    const evidence = addressEvidence(place, placeOf(spec), source);
    if (evidence === "seen") return place;
    if (evidence === "none") {
      const host = { role: "agent", address: place.address, hasJoined: true, usesWireGuard: true } as const;
      const { message, remedy } = describeUnprovenAddress(host, source);
      throw new HttpFailure(403, message, remedy);
    }
    if ((await this.#hosts()?.confirmedAddresses(agent.name))?.includes(place.address) === true) return place;
    throw new HttpFailure(
      403,
      `no server has seen ${agent.name} at ${place.address}`,
      `if NAT forwards that address to it, run \`kubectl annotate --overwrite host ${agent.name} ${confirmedAddressAnnotation}=${place.address}\``,
    );
  }

  #limitRate(agent: string): void {
    const nowMs = this.#host.platform.clock.monotonicMs();
    if (nowMs - (this.#publishedAtMs.get(agent) ?? -Infinity) < agentIntervalMsMin)
      throw new HttpFailure(503, `${agent} has just published a key`);
    this.#publishedAtMs.setNewest(agent, nowMs);
  }
}

/** The certificate of a kube-proxy names its host too, but only that of a kubelet counts here. */
function agentOf(request: IncomingMessage): CertificateHost | undefined {
  const caller = callerOf(request);
  const isNode = caller && nodeNameOf({ name: caller.commonName, uid: "", groups: caller.organizations }) !== undefined;
  return isNode ? hostOfCertificate(caller) : undefined;
}
