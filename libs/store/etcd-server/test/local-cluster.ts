import { join } from "node:path";
import { backupExtension } from "@triarch/backups";
import { systemPlatform, type Platform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";
import { freePorts } from "@triarch/test-support";
import {
  startStoreMember,
  type EtcdServer,
  type InitialMember,
  type MemberAccess,
  type RunningStore,
} from "../src/index.ts";
import type { StoreOptions } from "./start-store.ts";

interface ClusterOptions extends Partial<StoreOptions> {
  /** The platform of the backup controller alone. */
  readonly backupPlatform?: Platform;
  /** Receives the backup controller's access to each member. */
  readonly onAccess?: (access: MemberAccess) => void;
}

interface Teardown {
  testdir(content: Readonly<Record<string, never>>): string;
  teardown(run: () => void | Promise<void>): void;
}

interface Member {
  readonly store: RunningStore;
  readonly failed: Promise<string>;
}

/** Members in this process, connected over loopback, with direct access to each `EtcdServer`. */
export class LocalCluster {
  readonly #root: string;
  readonly #members: readonly InitialMember[];
  readonly #options: ClusterOptions;
  readonly #running = new Map<string, Member>();
  readonly #ids = new Map<string, bigint>();

  static async start(t: Teardown, size: number, options: ClusterOptions = {}): Promise<LocalCluster> {
    const ports = await freePorts(size);
    const members = ports.map((port, i) => ({ name: `m${i + 1}`, peerUrls: [`http://127.0.0.1:${port}`] }));
    // tap removes the directory before it runs a teardown that is registered later, while members still write there.
    t.teardown(() => cluster.close());
    const cluster = new LocalCluster(t.testdir({}), members, options);
    await Promise.all(members.map(({ name }) => cluster.startMember(name)));
    return cluster;
  }

  private constructor(root: string, members: readonly InitialMember[], options: ClusterOptions) {
    this.#root = root;
    this.#members = members;
    this.#options = options;
  }

  /** The same members, none of them running, for a clone of their disks. */
  twin(): LocalCluster {
    return new LocalCluster(this.#root, this.#members, this.#options);
  }

  get running(): readonly RunningStore[] {
    return [...this.#running.values()].map(({ store }) => store);
  }

  dir(name: string): string {
    return join(this.#root, name);
  }

  idOf(name: string): bigint {
    return this.#ids.get(name) ?? 0n;
  }

  member(name: string): RunningStore {
    const member = this.#running.get(name);
    if (member === undefined) throw new Error(`${name} is not running`);
    return member.store;
  }

  /** @param more extra options, such as the initial members of a joining member */
  async startMember(name: string, more: Partial<StoreOptions> = {}): Promise<RunningStore> {
    const url = new URL(
      (more.initialMembers ?? this.#members).find((member) => member.name === name)?.peerUrls[0] ?? "",
    );
    const failed = Promise.withResolvers<string>();
    const options: StoreOptions = {
      name,
      dataDir: this.dir(name),
      clusterToken: "test",
      initialMembers: this.#members,
      listenPeer: { host: "127.0.0.1", port: Number(url.port) },
      hashCheckIntervalMs: 0,
      logger: silentLogger,
      ...this.#options,
      ...more,
      onFatal: (error) => failed.resolve(error.message),
    };
    const { backupPlatform = systemPlatform, onAccess } = this.#options;
    const startBackups = backupExtension(backupPlatform, options, options);
    const startExtension = (access: MemberAccess) => {
      onAccess?.(access);
      return startBackups(access);
    };
    const store = await startStoreMember(systemPlatform, { ...options, startExtension });
    this.#ids.set(name, store.memberId);
    this.#running.set(name, { store, failed: failed.promise });
    return store;
  }

  /** Waits for a member that reports itself as leader and serves reads. */
  async leader(): Promise<{ readonly name: string; readonly server: EtcdServer }> {
    for (;;) {
      for (const [name, { store }] of this.#running) {
        if (store.server.leaderId() !== store.memberId) continue;
        await store.server.readBarrier();
        return { name, server: store.server };
      }
      await nextPoll();
    }
  }

  async followers(): Promise<readonly string[]> {
    const { name } = await this.leader();
    return [...this.#running.keys()].filter((other) => other !== name);
  }

  /** Waits until the member has stopped by itself. @returns its error message */
  async died(name: string): Promise<string> {
    const member = this.#running.get(name);
    if (member === undefined) throw new Error(`${name} is not running`);
    const text = await member.failed;
    await this.stop(name);
    return text;
  }

  async stop(name: string): Promise<void> {
    const member = this.#running.get(name);
    this.#running.delete(name);
    await member?.store.close();
  }

  async close(): Promise<void> {
    await Promise.all([...this.#running.keys()].map((name) => this.stop(name)));
  }
}

/** Waits between two polls, so that the members can make progress. */
export async function nextPoll(): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, 10));
}
