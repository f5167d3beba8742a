// The server's side of a join: validates the token, reserves the name and hands out credentials. A joining server gets
// the CA keys and then adds itself to the store. An agent gets only certificates for its own name and address.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { addressBits, containsAddress, formatIp, isIpv4, isIpv6 } from "@triarch/apimachinery";
import { bootstrapSecretName, checkBootstrapToken, parseBootstrapToken } from "@triarch/auth";
import { dayMs, signCsr } from "@triarch/pki";
import { certificateLifetimeMs, requireKeyPair } from "../cluster/certificates.ts";
import { apiServerNames, caNames, workerIdentities } from "../cluster/identities.ts";
import type { Topology } from "../cluster/topology.ts";
import { addressOf, type HostRole, type ServerEndpoint } from "../host/host-spec.ts";
import { HttpFailure } from "../http-json.ts";
import { isDnsName } from "../settings/parse-settings.ts";
import { setting, settingList, settingNames, settingTable, type SettingName } from "../settings/settings.ts";
import { hashSecret, HostRegistry, type HostRecord } from "./host-registry.ts";
import { joinGroup, type JoinRequest, type JoinResponse, type SignResponse } from "./protocol.ts";

/** How long an unfinished join keeps its name and address. */
const reservationMs = 2 * 60_000;

export type Body = Readonly<Record<string, unknown>>;

export class JoinService {
  readonly #topology: Topology;
  readonly #registry: HostRegistry;

  constructor(topology: Topology) {
    this.#topology = topology;
    this.#registry = new HostRegistry(topology);
  }

  /** @param currentServers reads the members from a quorum */
  async join(body: Body, currentServers: () => Promise<readonly ServerEndpoint[]>): Promise<JoinResponse> {
    const request = parseJoinRequest(body);
    await this.#checkToken(request);
    const servers = await currentServers();
    const shared = await this.#sharedWith(request.role);
    await this.#reserve(request, servers);
    return { clusterId: this.#topology.clusterId, servers, ...shared };
  }

  /** Signs the keys in the CSRs for the names in the host's record; the names in the CSRs are ignored. */
  async sign(body: Body): Promise<SignResponse> {
    const { name, address } = await this.#authenticate(body);
    const ca = await requireKeyPair(this.#topology.paths, "ca");
    const validity = { nowMs: Date.now(), validityDays: certificateLifetimeMs(this.#topology.settings) / dayMs };
    const csrs: readonly unknown[] = Array.isArray(body["csrs"]) ? body["csrs"] : [];
    const signing = workerIdentities({ name, ip: address }).map((identity, i) =>
      signCsr(ca, String(csrs[i]), { ...identity, ...validity }),
    );
    return { caPem: ca.certificatePem, certificates: await Promise.all(signing) };
  }

  async finish(body: Body): Promise<void> {
    await this.#registry.put({ ...(await this.#record(body)), joiningSinceMs: undefined });
  }

  async abort(body: Body): Promise<void> {
    const { name, joiningSinceMs } = await this.#record(body);
    if (joiningSinceMs === undefined) throw new HttpFailure(409, `${name} has already joined`);
    await this.#registry.remove(name);
  }

  async #checkToken({ token, role }: JoinRequest): Promise<void> {
    const parsed = parseBootstrapToken(token);
    const user =
      parsed === undefined
        ? "invalid"
        : checkBootstrapToken(parsed, await this.#registry.secret(bootstrapSecretName(parsed.id)), Date.now());
    const remedy = `create one on a server with \`triarch token create --role ${role}\``;
    if (user === "expired") throw new HttpFailure(401, "the token has expired", remedy);
    if (user === "invalid") throw new HttpFailure(401, "the token is invalid: it is wrong, expired or deleted", remedy);
    if (!user.groups.includes(joinGroup(role)) && !user.groups.includes(joinGroup("server"))) {
      throw new HttpFailure(403, `the token's role does not allow joining as ${role}`, remedy);
    }
  }

  async #reserve(request: JoinRequest, servers: readonly ServerEndpoint[]): Promise<void> {
    const { name, role, address } = request;
    const secretHash = hashSecret(request.secret);
    const existing = await this.#registry.get(name);
    const isMember = servers.some((server) => server.name === name);
    if (isMember || (await this.#isPresent(existing ?? { name }))) {
      if (existing?.secretHash === secretHash && existing.role === role && existing.address === address) return;
      const removal = isMember ? `triarch member remove ${name}` : `kubectl delete node ${name}`;
      throw new HttpFailure(
        409,
        `the name ${name} is already in use`,
        `choose another --name, or run \`${removal}\` if that host is gone`,
      );
    }
    await this.#checkIdentity(request, servers);
    await this.#registry.put({
      name,
      role,
      address,
      secretHash,
      joiningSinceMs: Date.now(),
      resourceVersion: existing?.resourceVersion,
    });
  }

  /** The name and address go into a serving certificate, which must not be valid for the API or for another host. */
  async #checkIdentity({ name, address, role }: JoinRequest, servers: readonly ServerEndpoint[]): Promise<void> {
    const { settings, masters } = this.#topology;
    const reserved =
      role === "agent" ? [...apiServerNames(settings), ...masters.flatMap((master) => master.addresses)] : [];
    if (reserved.includes(name) || /\.svc(\.|$)/.test(name))
      throw new HttpFailure(409, `the name ${name} is reserved`, "choose another --name");
    const inUse = (owner: string) =>
      new HttpFailure(
        409,
        `the address ${address} is already in use by ${owner}`,
        "choose another --advertise-address, or remove its owner first",
      );
    const server = servers.find(({ peerUrl }) => addressOf(peerUrl) === address);
    if (server !== undefined) throw inUse(`server ${server.name}`);
    if (reserved.includes(address)) throw inUse("the API");
    for (const range of ["service-cidr", "cluster-cidr"] as const) {
      if (
        setting(settings, range)
          .split(",")
          .some((cidr) => containsAddress(cidr, address))
      )
        throw inUse(`--${range}`);
    }
    for (const other of await this.#registry.withAddress(address))
      if (await this.#isPresent(other)) throw inUse(`node ${other.name}`);
  }

  async #isPresent({ name, joiningSinceMs = 0 }: Pick<HostRecord, "name" | "joiningSinceMs">): Promise<boolean> {
    return Date.now() - joiningSinceMs < reservationMs || this.#registry.hasNode(name);
  }

  async #authenticate(body: Body): Promise<HostRecord> {
    const record = await this.#record(body);
    if (await this.#isPresent(record)) return record;
    throw notRegistered();
  }

  async #record({ name, secret }: Body): Promise<HostRecord> {
    const record = typeof name === "string" && isDnsName(name) ? await this.#registry.get(name) : undefined;
    if (typeof secret === "string" && record?.secretHash === hashSecret(secret)) return record;
    throw notRegistered();
  }

  async #sharedWith(role: HostRole): Promise<Pick<JoinResponse, "settings" | "pki" | "files">> {
    const { paths, settings } = this.#topology;
    const names = settingNames.filter((name) => settingTable[name].scope === "cluster" && name in settings);
    const isFile = (name: SettingName): boolean => settingTable[name].type.startsWith("file");
    const pki: Record<string, string> = {};
    for (const file of role === "server" ? serverPkiFiles : ["ca.crt"])
      pki[file] = await readFile(join(paths.pki, file), "utf8");
    const files: Record<string, string[]> = {};
    for (const name of role === "server" ? names.filter(isFile) : []) {
      files[name] = await Promise.all(settingList(settings, name).map((file) => readFile(file, "base64")));
    }
    return {
      settings: Object.fromEntries(names.filter((name) => !isFile(name)).map((name) => [name, settings[name]])),
      pki,
      files,
    };
  }
}

const serverPkiFiles = [...caNames.flatMap((name) => [`${name}.crt`, `${name}.key`]), "sa.key"];

function notRegistered(): HttpFailure {
  return new HttpFailure(
    401,
    "this host is not registered in the cluster",
    "delete its Node if there is one, then start it with --join and a new --token",
  );
}

function parseJoinRequest({ name, secret, token, role, address }: Body): JoinRequest {
  const invalid = (field: string) => new HttpFailure(400, `the join request has no valid ${field}`);
  if (typeof name !== "string" || !isDnsName(name)) throw invalid("name");
  if (typeof secret !== "string" || secret.length < 32) throw invalid("secret");
  if (typeof token !== "string") throw invalid("token");
  if (role !== "server" && role !== "agent") throw invalid("role");
  if (typeof address !== "string" || !(isIpv4(address) || isIpv6(address))) throw invalid("address");
  return { name, secret, token, role, address: isIpv6(address) ? formatIp("IPv6", addressBits(address)) : address };
}
