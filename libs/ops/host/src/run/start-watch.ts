// Decides when a server or an agent is up, and when its start has failed for good.
import { isListening } from "@triarch/host-files";
import type { HostState } from "@triarch/plans";
import { hasFailed, messageOf, OperationError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { requireNoCrashLoop, type ProcessStatus, type Supervisor } from "@triarch/supervisor";
import type { Logger } from "@triarch/telemetry";
import { recoveryKeyNotice } from "../keys/recovery-key-notice.ts";
import type { HostOutcome } from "../reconcile/reconciler.ts";
import type { InstalledHost } from "../installed/installed-host.ts";

const joinTimeoutMs = 2 * 60_000;
/** Enough to transfer a database of the default quota at 4 MB/s. */
const catchUpTimeoutMs = 10 * 60_000;

export class StartWatch {
  readonly #host: InstalledHost;
  readonly #supervisor: Supervisor;
  readonly #logger: Logger;
  readonly #startedAtMs: number;
  readonly #said = new Set<string>();
  #wasReady = false;

  constructor(platform: Platform, host: InstalledHost, supervisor: Supervisor, logger: Logger) {
    this.#startedAtMs = platform.clock.monotonicMs();
    this.#host = host;
    this.#supervisor = supervisor;
    this.#logger = logger;
  }

  /** @throws OperationError if the command must exit */
  async afterPass(outcome: HostOutcome | undefined): Promise<void> {
    if (outcome === undefined) return;
    const { state } = outcome.report;
    if (state.kind === "refused") throw new OperationError(state.code, state.message, { remedy: state.remedy });
    if (this.#wasReady) return;
    if (state.kind === "ready") return this.#announceReady();
    await this.#requireProgress(outcome);
    if (state.kind === "starting" && !this.#said.has(state.message) && this.#said.size < 10)
      this.#logger.info({ state: state.kind }, `waiting: ${state.message}`);
    this.#said.add(state.message);
  }

  async #announceReady(): Promise<void> {
    const { spec, topology, paths } = this.#host;
    this.#wasReady = true;
    const address = spec.role === "server" ? ` at ${topology.urls.kubectl}; kubeconfig: ${paths.kubeconfig}` : "";
    const notice = spec.role === "server" ? await recoveryKeyNotice(this.#host.platform, paths) : undefined;
    if (notice !== undefined) this.#logger.warn({}, notice);
    this.#logger.info({ role: spec.role, state: "ready" }, `${spec.role} ${spec.name} is ready${address}`);
  }

  /** A host that has joined waits for the others indefinitely, so that machines can start in any order. */
  async #requireProgress({ report, failures, hasCredentials }: HostOutcome): Promise<void> {
    const { isFirstJoin, settings } = this.#host.desired;
    const statuses = [...this.#supervisor.processes.values()].map((child) => child.status);
    // A voter keeps running whatever its other components do, because the quorum may depend on it.
    const essential = statuses.filter(({ group }) => isFirstJoin || group === "apiserver");
    if (settings.trial === undefined) await this.#requireNoCrashLoop(essential, report.state);
    const isPassing = (error: unknown): boolean => hasFailed(error, "unavailable") || hasFailed(error, "noQuorum");
    const lasting = failures.find(({ error }) => !isPassing(error));
    if (lasting !== undefined && (isFirstJoin || (!hasCredentials && !this.#supervisor.hasChildren))) {
      throw hasFailed(lasting.error, "voterDown") ? await this.#voterDown(lasting.error) : lasting.error;
    }
    const limitMs = report.memberRole === "learner" ? catchUpTimeoutMs : joinTimeoutMs;
    if (
      !isFirstJoin ||
      this.#host.platform.clock.monotonicMs() - this.#startedAtMs < limitMs ||
      report.state.kind === "ready"
    )
      return;
    const cause = failures[0]?.error;
    throw cause instanceof OperationError ? cause : new OperationError("timeout", report.state.message);
  }

  /** The store of a removed server cannot start, and its own advice is not the way back for a host. */
  async #requireNoCrashLoop(statuses: readonly ProcessStatus[], state: HostState): Promise<void> {
    try {
      await requireNoCrashLoop(statuses, { platform: this.#host.platform });
    } catch (cause) {
      if (state.kind !== "blocked") throw cause;
      throw new OperationError("crashLoop", messageOf(cause), { remedy: `${state.message}; ${state.remedy}`, cause });
    }
  }

  async #voterDown(error: OperationError): Promise<OperationError> {
    const { servers } = this.#host.spec;
    const silent = await Promise.all(
      servers.map(async ({ name, peerUrl }) =>
        (await isListening(new URL(peerUrl), { platform: this.#host.platform })) ? [] : [name],
      ),
    );
    const [down] = silent.flat();
    if (down === undefined) return error;
    return new OperationError("voterDown", `a server cannot join while ${down} is down`, {
      remedy: `start it, or run \`triarch member remove ${down}\` on another server if it is gone for good`,
    });
  }
}
