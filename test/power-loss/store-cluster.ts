/** Three members of one store, each a process with its own data directory, and the checks to run after a crash. */
import { freePorts } from "@triarch/test-support";
import type { Ledger } from "./ledger.ts";
import { MemberProcess, NoResponse } from "./member-process.ts";
import type { MemberResponse, MemberConfig, MemberRequest } from "./protocol.ts";
import { Violation } from "./violation.ts";

/** The time allowed for all members to start, elect a leader and catch up on a busy machine. */
const progressTimeoutMs = 120_000;
const retryMs = 50;

export class StoreCluster {
  readonly members: readonly MemberProcess[];
  #violation: Violation | undefined;

  private constructor(configs: readonly MemberConfig[]) {
    this.members = configs.map((config) => new MemberProcess(config, (violation) => (this.#violation ??= violation)));
  }

  /**
   * Does not start the members.
   * @param dataDirs one per member
   */
  static async create(dataDirs: readonly string[]): Promise<StoreCluster> {
    const ports = await freePorts(dataDirs.length);
    const initialMembers = ports.map((port, i) => ({ name: `m${i + 1}`, peerUrls: [`http://127.0.0.1:${port}`] }));
    return new StoreCluster(
      ports.map((port, i) => ({ name: `m${i + 1}`, dataDir: dataDirs[i] as string, initialMembers, port })),
    );
  }

  /** @throws Violation if any member has exited by itself or had an internal error */
  requireAlive(): void {
    if (this.#violation !== undefined) throw this.#violation;
  }

  /** @throws Violation */
  async start(): Promise<void> {
    for (const member of this.members) if (!member.isRunning) member.start();
    await Promise.all(this.members.map((member) => member.started));
  }

  async kill(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
  }

  /**
   * Checks that every member has every acknowledged write and that all hashes match. Call it while all members are
   * running and no client is writing.
   * @returns the store's revision
   * @throws Violation
   */
  async check(ledger: Ledger): Promise<number> {
    const revisions = await Promise.all(this.members.map((member) => this.#send(member, { kind: "barrier" })));
    const revision = Math.min(...revisions.map((response) => response.revision ?? 0));
    const hashes = await Promise.all(this.members.map((member) => this.#send(member, { kind: "hash", revision })));
    // Check the ledger first, because a lost write is more informative than differing hashes.
    for (const member of this.members) {
      const { changes = [] } = await this.#send(member, { kind: "history", revision });
      ledger.check(member.config.name, changes);
    }
    if (new Set(hashes.map(({ hash }) => hash)).size !== 1) {
      const list = this.members.map(({ config }, i) => `${config.name} ${hashes[i]?.hash ?? "none"}`);
      throw new Violation("hashesDiffer", `at revision ${revision}: ${list.join(", ")}`);
    }
    this.requireAlive();
    return revision;
  }

  /** Retries while there is no leader. */
  async #send(member: MemberProcess, request: MemberRequest): Promise<MemberResponse> {
    const giveUpMs = performance.now() + progressTimeoutMs;
    for (;;) {
      this.requireAlive();
      try {
        return await member.send(request);
      } catch (error) {
        if (!(error instanceof NoResponse)) throw error;
        this.requireAlive();
        if (performance.now() > giveUpMs) {
          throw new Violation(
            "noProgress",
            `${member.config.name} does not respond to "${request.kind}": ${error.message}`,
          );
        }
        await new Promise((resolve) => setTimeout(resolve, retryMs));
      }
    }
  }
}
