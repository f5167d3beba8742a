// The server's side of a join: validates the token, reserves the name and hands out credentials. A joining server gets
// the CA keys and then adds itself to the store. An agent gets only certificates for its own name and address,
// and the file of private-registry.
import { join } from "node:path";
import { canonicalAddress, isBehindRouter } from "@triarch/apimachinery";
import {
  bootstrapSecretName,
  checkBootstrapToken,
  hostUnit,
  isHostRemoved,
  parseBootstrapToken,
  type HostRecord,
} from "@triarch/auth";
import {
  requireFreeIdentity,
  hashSecret,
  HostRegistry,
  joinGroup,
  tokenHostKey,
  Reservations,
  type Versioned,
  type JoinRequest,
  type JoinResponse,
  type SignResponse,
} from "@triarch/cluster-api";
import {
  caNames,
  certificateLifetimeMs,
  chainFor,
  keyringName,
  readKeyring,
  requireKeyPair,
  workerIdentities,
  type Topology,
} from "@triarch/host-files";
import {
  appliesTo,
  closedRecipients,
  isEmptyKeyring,
  settingList,
  settingNames,
  settingTable,
  type HostRole,
  type ServerEndpoint,
  type SettingName,
} from "@triarch/plans";
import { messageOf } from "@triarch/reporting";
import { dayMs, parseCsr, signCsr, withChain } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { HttpFailure } from "@triarch/supervisor";
import { requireJoinableVersion } from "./version-skew.ts";
import { parseAddress, parseCredentials, parseCsrs, parseJoinRequest } from "./requests.ts";

export interface JoinServiceOptions {
  readonly topology: Topology;
  readonly storeId: string | undefined;
  /** Reads the members from a quorum. */
  readonly currentServers: () => Promise<readonly ServerEndpoint[]>;
  /** Runs this server's reservations one at a time, so that a burst of joins does not consist of lost races. */
  readonly inTurn: <T>(task: () => Promise<T>) => Promise<T>;
}

export class JoinService {
  readonly #platform: Platform;
  readonly #options: JoinServiceOptions;
  readonly #topology: Topology;
  readonly #registry: HostRegistry;
  readonly #reservations: Reservations;

  constructor(platform: Platform, options: JoinServiceOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#topology = options.topology;
    this.#registry = HostRegistry.of(platform, options.topology);
    this.#reservations = new Reservations(this.#registry, () => platform.clock.nowMs());
  }

  async join(body: unknown): Promise<Omit<JoinResponse, "incarnation">> {
    const request = parseJoinRequest(body);
    const { name, role, address, apiNames, secret } = request;
    const tokenId = await this.#checkToken(request);
    const { version, keyringVersion } = request;
    // Only 0.2.0 and earlier send neither. Such a server would add itself to the store without a call to its peers.
    const known = version ?? (role === "server" && keyringVersion === undefined ? "0.2.0" : undefined);
    requireJoinableVersion({ name, version: known }, { name: "the server", version: this.#platform.version });
    const servers = await this.#options.currentServers();
    const shared = await this.#sharedWith(role);
    const claim = { name, role, address, apiNames, tokenId, secretHash: hashSecret(secret) };
    await this.#options.inTurn(() => this.#reservations.reserve(claim, { settings: this.#topology.settings, servers }));
    return { clusterId: this.#topology.clusterId, servers, ...shared };
  }

  /**
   * Signs the keys in the CSRs for the names in the host's record; the names in the CSRs are ignored.
   * @param sourceAddress where the request came from
   */
  async sign(body: unknown, sourceAddress: string): Promise<SignResponse> {
    const record = await this.#follow(await this.#authenticate(body), parseAddress(body), sourceAddress);
    const { paths, settings } = this.#topology;
    const identities = workerIdentities({ name: record.name, ip: record.address });
    const csrs = parseCsrs(body, identities.length).slice(0, identities.length);
    await Promise.all(csrs.map((csr) => parseCsr(csr))).catch((error: unknown) => {
      throw new HttpFailure(400, messageOf(error));
    });
    // A server may have taken one of the names since the join, and 0.2.0 admitted some that are reserved.
    const servers = await this.#reservations.serverIdentities(await this.#options.currentServers());
    requireFreeIdentity(record, settings, servers);
    if (record.certified === undefined) await this.#registry.put({ ...record, certified: true });
    const ca = await requireKeyPair(paths, "ca", { platform: this.#platform });
    const common = {
      nowMs: this.#platform.clock.nowMs(),
      validityDays: certificateLifetimeMs(settings) / dayMs,
      organizationalUnits: [hostUnit(record)],
    };
    const keyring = await readKeyring(paths.pki, { platform: this.#platform });
    const signing = identities.map(async (identity, i) =>
      withChain(await signCsr(ca, csrs[i] ?? "", { ...identity, ...common }), chainFor(identity, keyring, ca)),
    );
    return { caPem: ca.certificatePem, certificates: await Promise.all(signing) };
  }

  async finish(body: unknown): Promise<void> {
    const record = await this.#record(body);
    if (record.joiningSinceMs === undefined) return;
    const nodeUid = (await this.#registry.node(record.name))?.metadata?.uid ?? "";
    await this.#registry.put({ ...record, joiningSinceMs: undefined, adoptsNode: undefined, nodeUid });
  }

  async abort(body: unknown): Promise<void> {
    const record = await this.#record(body);
    if (record.joiningSinceMs === undefined) throw new HttpFailure(409, `${record.name} has already joined`);
    await this.#reservations.release(record);
  }

  /** @returns the token's id */
  async #checkToken({ token, role, name }: Pick<JoinRequest, "token" | "role" | "name">): Promise<string> {
    const parsed = parseBootstrapToken(token);
    const secret = parsed && (await this.#registry.secret(bootstrapSecretName(parsed.id)));
    const user = parsed === undefined ? "invalid" : checkBootstrapToken(parsed, secret, this.#platform.clock.nowMs());
    const remedy = `create one on a server with \`triarch token create --role ${role}\``;
    if (user === "expired") throw new HttpFailure(401, "the token has expired", remedy);
    if (parsed === undefined || user === "invalid")
      throw new HttpFailure(401, "the token is invalid: it is wrong, expired or deleted", remedy);
    if (!user.groups.includes(joinGroup(role)) && !user.groups.includes(joinGroup("server"))) {
      throw new HttpFailure(403, `the token's role does not allow joining as ${role}`, remedy);
    }
    const onlyHost = secret?.data?.[tokenHostKey];
    if (onlyHost !== undefined && atob(onlyHost) !== name)
      throw new HttpFailure(403, `the token is only for the host ${atob(onlyHost)}`, "join under that name");
    return parsed.id;
  }

  /** Only a host that really has a new address gets it. One that could name any would collect certificates for them. */
  async #follow(
    record: Versioned<HostRecord>,
    address: string | undefined,
    sourceAddress: string,
  ): Promise<Versioned<HostRecord>> {
    // One that returns to an address which it had given up must claim it again.
    if (address === undefined || (address === record.address && record.leftAddressAtMs === undefined)) return record;
    // No request can come from the address of an agent behind a router, which is nobody else's.
    const goesBehindRouter = isBehindRouter({ address }) && !isBehindRouter(record);
    if (address !== record.address && canonicalAddress(sourceAddress) !== address && !goesBehindRouter) {
      const remedy = `behind NAT, delete the Node and start the host with --join and a new --token`;
      throw new HttpFailure(
        403,
        `${record.name} cannot move to ${address}: its request came from ${sourceAddress}`,
        remedy,
      );
    }
    const cluster = { settings: this.#topology.settings, servers: await this.#options.currentServers() };
    await this.#options.inTurn(() => this.#reservations.move(record, address, cluster));
    return (await this.#registry.get(record.name)) ?? record;
  }

  async #authenticate(body: unknown): Promise<Versioned<HostRecord>> {
    const record = await this.#record(body);
    // A server signs its own certificates, so its secret obtains none: not before its removal, and not after it.
    if (record.role === "server") throw notRegistered();
    if (this.#reservations.isJoining(record)) return record;
    const nodeUid = (await this.#reservations.ownNode(record))?.metadata?.uid;
    if (nodeUid === undefined && record.joiningSinceMs !== undefined) return this.#resume(record);
    if (nodeUid === undefined || isHostRemoved(record, nodeUid)) throw notRegistered();
    return record;
  }

  /** A host that starts long after it enrolled reserves its names again, for as long as its token is valid. */
  async #resume(record: Versioned<HostRecord>): Promise<Versioned<HostRecord>> {
    const { name, role, address, apiNames, secretHash, tokenId } = record;
    if (tokenId === undefined) throw notRegistered();
    const stored = (await this.#registry.secret(bootstrapSecretName(tokenId)))?.data?.["token-secret"] ?? "";
    await this.#checkToken({ role, name, token: `${tokenId}.${atob(stored)}` });
    const cluster = { settings: this.#topology.settings, servers: await this.#options.currentServers() };
    const claim = { name, role, address, apiNames, secretHash, tokenId };
    await this.#options.inTurn(() => this.#reservations.reserve(claim, cluster));
    return this.#ownRecord(name, secretHash);
  }

  async #record(body: unknown): Promise<Versioned<HostRecord>> {
    const credentials = parseCredentials(body);
    if (credentials === undefined) throw notRegistered();
    return this.#ownRecord(credentials.name, hashSecret(credentials.secret));
  }

  async #ownRecord(name: string, secretHash: string): Promise<Versioned<HostRecord>> {
    const record = await this.#registry.get(name);
    if (record?.secretHash !== secretHash) throw notRegistered();
    return record;
  }

  async #sharedWith(role: HostRole): Promise<Pick<JoinResponse, "settings" | "pki" | "files">> {
    const { paths, settings } = this.#topology;
    const names = settingNames.filter((name) => settingTable[name].scope === "cluster" && name in settings);
    const isFile = (name: SettingName): boolean => settingTable[name].type.startsWith("file");
    const pki: Record<string, string> = {};
    for (const file of role === "server" ? serverPkiFiles : ["ca.crt"])
      pki[file] = await this.#platform.files.readFile(join(paths.pki, file), "utf8");
    // Read last: the joining server corrects the other files from it.
    const keyring = await readKeyring(paths.pki, { platform: this.#platform });
    // The holder of an old CA's key can create a token.
    if (role === "server" && closedRecipients(keyring, this.#options.storeId) !== undefined) {
      const remedy = "let `triarch certs rotate-ca` finish";
      throw new HttpFailure(503, "no server can join while the CAs are being replaced", remedy, "unfinished");
    }
    if (role === "server" && !isEmptyKeyring(keyring)) pki[keyringName] = JSON.stringify(keyring);
    const files: Record<string, string[]> = {};
    for (const name of names.filter((known) => isFile(known) && appliesTo(role, known))) {
      files[name] = await Promise.all(
        settingList(settings, name).map((file) => this.#platform.files.readFile(file, "base64")),
      );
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
