// The one loop of a machine: for each of its hosts it observes, plans and executes. `up`, `server` and `agent` all run it.
import { assert, serialQueue } from "@triarch/base";
import { certificateLifetimeMs, type HostProcess, type SharedFiles } from "@triarch/host-files";
import {
  planHost,
  type CredentialPeriod,
  type DesiredHost,
  type HostAction,
  type HostReport,
  type HostState,
  type HostView,
  type Keyring,
} from "@triarch/plans";
import { messageOf, OperationError } from "@triarch/reporting";
import type { LedgerEntry } from "@triarch/pki";
import type { Platform, WithPlatform } from "@triarch/platform";
import type { Supervisor } from "@triarch/supervisor";
import { forwardingLogger, type Logger } from "@triarch/telemetry";
import type { ClusterObjects } from "../controllers/cluster-objects.ts";
import { AgentTrust } from "../keys/agent-trust.ts";
import { KeySync } from "../keys/key-sync.ts";
import type { NotifierProcess } from "../notify/notifier-process.ts";
import type { Machine } from "../machine/machine.ts";
import { settingsProblems } from "./apply-settings.ts";
import { Credentials } from "./credentials.ts";
import { execute } from "./execute.ts";
import { kmsProblems } from "./kms-problems.ts";
import { Observer, type Observation } from "./observer.ts";
import { ProcessGroups } from "./process-groups.ts";
import { hostReport } from "./report.ts";

const settledIntervalMs = 3_000;
const busyIntervalMs = 150;
/** A host that stays unready this long is waiting for something slow, and is checked less often. */
const busyForMsMax = 30_000;
const waitingIntervalMs = 1_000;
/** A host takes at most this many steps in a row before the next one has its turn. */
const stepsMax = 20;
const quietStartMs = 60_000;
const affectingCredentials: readonly HostAction["kind"][] = [
  "record",
  "issue-certificates",
  "apply-settings",
  "adopt-settings",
];

export interface ReconcilerOptions {
  readonly logger: Logger;
  readonly machine: Machine;
  readonly supervisor: Supervisor;
  readonly processes: () => readonly HostProcess[];
  readonly files: SharedFiles;
  readonly notifier?: NotifierProcess | undefined;
  /** Absent on an agent, and in a scratch cluster whose objects must not change. */
  readonly objects: ClusterObjects | undefined;
}

/** A host's state at the end of a pass. */
export interface HostOutcome {
  readonly report: HostReport;
  readonly failures: readonly { readonly action: HostAction["kind"]; readonly error: unknown }[];
  readonly hasCredentials: boolean;
}

export class Reconciler {
  readonly #platform: Platform;
  readonly reports = new Map<string, HostReport>();
  readonly groups: ProcessGroups;
  readonly #options: ReconcilerOptions;
  readonly #logger: Logger;
  readonly #credentials: Credentials;
  readonly #observer: Observer;
  readonly #keys: KeySync | AgentTrust;
  readonly #inTurn = serialQueue();
  /** The last line logged for each subject, so that a lasting condition is logged once. */
  readonly #logged = new Map<string, string>();
  /** By host. No store responds at first, which is not worth a line until it has lasted. */
  readonly #quietUntilMs = new Map<string, number>();
  #period: Promise<CredentialPeriod | undefined> | undefined;
  #wake = new AbortController();

  constructor(options: ReconcilerOptions, { platform }: WithPlatform) {
    this.#platform = platform;
    const { machine, supervisor, processes, objects } = options;
    this.#options = options;
    this.#logger = options.logger;
    this.groups = new ProcessGroups(platform, supervisor, processes);
    this.#credentials = new Credentials(platform, machine);
    this.#keys =
      machine.topology.servers.length > 0
        ? new KeySync(platform, machine, this.#logger)
        : new AgentTrust(platform, machine);
    const parts = { machine, groups: this.groups, reports: this.reports };
    this.#observer = new Observer(platform, {
      ...parts,
      rollout: () => objects?.rollout,
      operations: () => objects?.operations,
    });
  }

  /** Runs until the supervisor stops. @param afterPass may throw to end the loop */
  async run(afterPass: (outcomes: readonly HostOutcome[]) => Promise<void> | void = () => undefined): Promise<void> {
    const { supervisor, machine } = this.#options;
    let busySinceMs = this.#platform.clock.monotonicMs();
    while (!supervisor.signal.aborted) {
      this.#wake = new AbortController();
      const outcomes = await this.pass().catch((error: unknown) => {
        // A disk or a file that cannot be read must not end a supervisor whose processes are running.
        if (!supervisor.hasChildren) throw error;
        this.#warnOnce("pass", { error }, `cannot observe the host; retrying: ${explain(error)}`);
        return [];
      });
      if (supervisor.signal.aborted) return;
      await afterPass(outcomes);
      const isSettled = outcomes.every(({ report }) => report.state.kind === "ready" && !report.settings.isOnTrial);
      if (isSettled) busySinceMs = this.#platform.clock.monotonicMs();
      const unsettledMs =
        this.#platform.clock.monotonicMs() - busySinceMs < busyForMsMax ? busyIntervalMs : waitingIntervalMs;
      const restMs = Math.min(settledIntervalMs, certificateLifetimeMs(machine.topology.settings) / 20);
      const intervalMs = !isSettled
        ? unsettledMs
        : this.#options.objects?.isBusy === true
          ? waitingIntervalMs / 2
          : restMs;
      await this.#platform.timers
        .sleep(intervalMs, { signal: AbortSignal.any([supervisor.signal, this.#wake.signal]) })
        .catch(() => undefined);
    }
  }

  /** Resolves when a pass that began after this call has finished. */
  pass(): Promise<readonly HostOutcome[]> {
    return this.#inTurn(() => this.#pass());
  }

  /** Runs `task` between two passes, and begins the next one at once. */
  change<T>(task: () => Promise<T>): Promise<T> {
    return this.#inTurn(task).finally(() => this.#wake.abort());
  }

  /** Begins a pass as soon as the current one has ended. */
  wake(): void {
    this.#wake.abort();
  }

  /** Serves POST /v1/keys. @throws HttpFailure */
  async exchangeKeys(request: unknown, source: string): Promise<{ readonly sealed: string }> {
    assert(this.#keys instanceof KeySync, "only a server has a keyring");
    const { sealed, isNew } = await this.#keys.receive(request, source);
    if (isNew) this.wake();
    return { sealed };
  }

  /** Takes a keyring and a ledger from a caller in this process. */
  offerKeys(message: { readonly keyring: Keyring; readonly ledger: readonly LedgerEntry[] }): void {
    if (this.#keys instanceof KeySync) this.#keys.offer(message.keyring, message.ledger);
    this.wake();
  }

  /** Replaces every leaf certificate. */
  async rotate(): Promise<void> {
    await this.change(() => this.#credentials.issue({ rotate: true }));
    await this.pass();
  }

  async #pass(): Promise<readonly HostOutcome[]> {
    const { machine, supervisor, objects } = this.#options;
    const names = machine.hosts.map(({ name }) => name);
    for (const name of this.reports.keys()) if (!names.includes(name)) this.reports.delete(name);
    await this.groups.prune(names);
    this.#period = undefined;
    const outcomes: HostOutcome[] = [];
    let leading: Observation | undefined;
    for (const name of names) {
      if (supervisor.signal.aborted) return outcomes;
      const { outcome, observation } = await this.#reconcile(name);
      outcomes.push(outcome);
      if (outcome.report.hasQuorum && (leading === undefined || outcome.report.memberRole === "leader"))
        leading = observation;
    }
    await this.#attempt("run the notifier", async () => this.#options.notifier?.follow([...this.reports.values()]));
    const quorum = leading?.observed.quorum;
    if (quorum === undefined) return outcomes;
    const reports = { own: [...this.reports.values()], peers: leading?.reports ?? [] };
    await this.#attempt("update the Cluster and Host objects", async () => objects?.sync(quorum, reports));
    await this.#attempt("describe the backups", () => this.groups.updateBundle());
    await this.#attempt("maintain the host records", async () => machine.network?.maintain(quorum));
    return outcomes;
  }

  async #reconcile(name: string): Promise<{ outcome: HostOutcome; observation: Observation }> {
    const { machine, supervisor, files } = this.#options;
    const prefix = machine.network === undefined ? `${name}: ` : "";
    const executor = {
      machine,
      groups: this.groups,
      credentials: this.#credentials,
      files,
      logger: forwardingLogger(({ level, fields, message }) =>
        this.#logger[level]({ host: name, ...fields }, prefix + message),
      ),
    };
    let previous = "";
    for (let step = 1; ; step++) {
      const desired = machine.hosts.find((host) => host.name === name);
      if (desired === undefined) throw new Error(`host ${name} left the machine during a pass`);
      this.#period ??= this.#credentials.period();
      const observation = await this.#observer.observe(desired, await this.#period);
      this.#logQuorum(name, observation);
      const keys = await this.#syncKeys(desired, observation);
      if (keys.hasChanged && step < stepsMax) continue;
      const { keyring, serverKey } = this.#keys.installed ?? {};
      const own = { inEffect: await files.shared(desired.settings.values), keyring, serverKey };
      const view = { desired, observed: { ...observation.observed, ...own }, nowMs: this.#platform.clock.nowMs() };
      const { actions, state } = planHost(desired, view.observed, view.nowMs);
      const isRepeated = JSON.stringify(actions) === previous;
      previous = JSON.stringify(actions);
      const failures: HostOutcome["failures"][number][] = [];
      // An action may take long, and peers should know the state that led to it.
      if (actions.length > 0) await this.#publish(view, state, []);
      for (const action of isRepeated || supervisor.signal.aborted ? [] : actions) {
        const error = await this.#attempt(
          action.kind.replaceAll("-", " "),
          () => execute(this.#platform, executor, desired, action, observation),
          prefix,
        );
        if (error !== undefined) failures.push({ action: action.kind, error });
        if (affectingCredentials.includes(action.kind)) this.#period = undefined;
      }
      if (actions.length > 0 && failures.length === 0 && !isRepeated && step < stepsMax) continue;
      const problems = [
        ...(await this.groups.problems(name)),
        ...settingsProblems(desired, view.observed.target),
        ...(machine.network?.addressProblems?.() ?? []),
        ...(view.observed.isApiReady ? await kmsProblems(this.#platform, machine.topology, name) : []),
        ...(keys.error === undefined ? [] : [`cannot update the keys: ${explain(keys.error)}`]),
        ...failures.map(({ action, error }) => `cannot ${action.replaceAll("-", " ")}: ${explain(error)}`),
      ];
      const report = await this.#publish(view, state, problems);
      if (state.kind === "blocked" || state.kind === "refused")
        this.#warnOnce(
          `${name} state`,
          { host: name, state: state.kind, remedy: state.remedy },
          `waiting: ${state.message}; ${state.remedy}`,
        );
      else if (state.kind === "ready") this.#logged.delete(`${name} state`);
      return { outcome: { report, failures, hasCredentials: view.observed.peers !== undefined }, observation };
    }
  }

  /** The first failure of each outage. Those that follow differ only in their details. */
  #logQuorum(name: string, { observed, quorumFailures }: Observation): void {
    const subject = `${name} quorum`;
    const nowMs = this.#platform.clock.monotonicMs();
    if (observed.quorum !== undefined) {
      this.#logged.delete(subject);
      this.#quietUntilMs.set(name, nowMs);
    }
    const quietUntilMs = this.#quietUntilMs.get(name) ?? nowMs + quietStartMs;
    this.#quietUntilMs.set(name, quietUntilMs);
    if (quorumFailures.length > 0 && nowMs >= quietUntilMs && !this.#logged.has(subject))
      this.#warnOnce(
        subject,
        { host: name, failures: quorumFailures },
        `${name} cannot read the members yet: ${quorumFailures.join("; ")}`,
      );
  }

  /** The hosts of one machine share their keys, so the first does it for all. */
  async #syncKeys(
    desired: DesiredHost,
    { news, observed }: Observation,
  ): Promise<{ hasChanged: boolean; error?: unknown }> {
    if (news === undefined || desired.name !== this.#options.machine.hosts[0]?.name) return { hasChanged: false };
    let hasChanged = false;
    const error = await this.#attempt("update the keys", async () => {
      hasChanged = await (this.#keys instanceof KeySync
        ? this.#keys.sync(desired, news.reports, observed.quorum)
        : this.#keys.sync(desired, news));
      if (!hasChanged) return;
      this.#period = undefined;
      this.#credentials.forgetFingerprints();
    });
    return { hasChanged, error };
  }

  async #publish(view: HostView, state: HostState, problems: readonly string[]): Promise<HostReport> {
    const inEffect = await this.#options.files.shared(view.desired.settings.values);
    const report = hostReport(this.#platform, view, {
      state,
      inEffect,
      problems,
      unregisteredHosts: this.#options.machine.network?.unregisteredHosts?.(),
      installed: this.#keys.installed,
      keyFingerprints: await this.#credentials.keyFingerprints(),
    });
    this.reports.set(report.name, report);
    return report;
  }

  /** @returns the error, if there was one */
  async #attempt(what: string, task: () => Promise<unknown>, prefix = ""): Promise<unknown> {
    try {
      await task();
      this.#logged.delete(prefix + what);
      return undefined;
    } catch (error) {
      if (!this.#options.supervisor.signal.aborted)
        this.#warnOnce(prefix + what, { action: what, error }, `${prefix}cannot ${what}; retrying: ${explain(error)}`);
      return error;
    }
  }

  /** Repetitions are logged at `debug`. */
  #warnOnce(subject: string, fields: object, line: string): void {
    this.#logger[this.#logged.get(subject) === line ? "debug" : "warn"](fields, line);
    this.#logged.set(subject, line);
  }
}

function explain(error: unknown): string {
  const remedy = error instanceof OperationError ? error.remedy : undefined;
  return remedy === undefined ? messageOf(error) : `${messageOf(error)}; ${remedy}`;
}
