// What each server does beside its plan while it has a quorum. Agents never load this module.
import {
  clusterName,
  type ClusterObject,
  HostRegistry,
  ifExists,
  objectRefs,
  Reservations,
  serverClient,
} from "@triarch/cluster-api";
import { isListening } from "@triarch/host-files";
import { addressOf, lifecycleProgress, typedSettings, type Quorum, type QuorumMember } from "@triarch/plans";
import type { Logger } from "@triarch/telemetry";
import { changeMember } from "../reconcile/store-members.ts";
import type { InstalledHost } from "../installed/installed-host.ts";

/** A joining learner whose peer port stays closed this long is removed. */
const abandonedAfterMs = 45_000;

export class ServerChores {
  readonly #host: InstalledHost;
  readonly #logger: Logger;
  #announced = "";
  #standbyIds: readonly string[] = [];
  #silentLearner: { readonly id: string; readonly sinceMs: number } | undefined;

  constructor(host: InstalledHost, logger: Logger) {
    this.#host = host;
    this.#logger = logger;
  }

  async run({ members }: Quorum): Promise<void> {
    await this.#announce();
    const { membership } = this.#host.desired;
    if (membership.kind === "member" && membership.isLearner) return; // Its member rejects changes of membership.
    await this.#watchLearner(await this.#joiningLearner(members));
  }

  /** A standby may stay away for any time. */
  async #joiningLearner(members: readonly QuorumMember[]): Promise<QuorumMember | undefined> {
    const find = () => members.findLast(({ id, isLearner }) => isLearner && !this.#standbyIds.includes(id));
    if (find() === undefined) return undefined;
    const kube = serverClient(this.#host.platform, this.#host.topology);
    const cluster = await ifExists(kube.get<ClusterObject>(objectRefs.clusters, { name: clusterName }));
    this.#standbyIds = (lifecycleProgress(cluster?.status?.operations).healing?.standbys ?? []).map(({ id }) => id);
    return find();
  }

  /** Reserves this server's address and API names against agents. */
  async #announce(): Promise<void> {
    const { name, address, settings } = this.#host.spec;
    const identity = { name, role: "server" as const, address, apiNames: typedSettings(settings).tlsSan };
    // The record may have been revoked together with a previous member of this server.
    const announcement = JSON.stringify([identity, this.#host.desired.endpoint.id]);
    if (this.#announced === announcement) return;
    const reservations = new Reservations(HostRegistry.of(this.#host.platform, this.#host.topology), () =>
      this.#host.platform.clock.nowMs(),
    );
    for (const agent of await reservations.announce(identity)) {
      this.#logger.warn(
        { node: agent },
        `the certificate of node ${agent} is valid for a --tls-san of this server, so that node can pose as the API; it will not be renewed`,
      );
    }
    this.#announced = announcement;
  }

  async #watchLearner(learner: QuorumMember | undefined): Promise<void> {
    if (learner === undefined || (await isListening(new URL(learner.peerUrl), { platform: this.#host.platform }))) {
      this.#silentLearner = undefined;
    } else if (this.#silentLearner?.id !== learner.id) {
      this.#silentLearner = { id: learner.id, sinceMs: this.#host.platform.clock.monotonicMs() };
    } else if (this.#host.platform.clock.monotonicMs() - this.#silentLearner.sinceMs > abandonedAfterMs) {
      this.#silentLearner = undefined;
      await this.#removeAbandoned(learner);
    }
  }

  /** It would keep every other server from joining. A learner that was added by hand has no host record, and is kept. */
  async #removeAbandoned({ id, peerUrl }: QuorumMember): Promise<void> {
    const { topology, desired } = this.#host;
    const registry = HostRegistry.of(this.#host.platform, topology);
    const record = (await registry.list(addressOf(peerUrl))).find(({ role }) => role === "server");
    if (record === undefined) return;
    await changeMember(this.#host.platform, topology, desired.endpoint.etcdUrl, { kind: "remove-member", id }, peerUrl);
    if (record.joiningSinceMs !== undefined)
      await new Reservations(registry, () => this.#host.platform.clock.nowMs()).release(record);
    this.#logger.warn({ peerUrl }, `removed the learner at ${peerUrl}: it never finished joining`);
  }
}
