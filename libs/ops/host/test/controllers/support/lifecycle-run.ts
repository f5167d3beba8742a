// A seeded run of the leader's real tasks beside hosts that fail and an operator who upgrades and maintains them.
// After each pass it checks the invariants of plan-upgrade.ts, plan-maintenance.ts and plan-healing.ts by what happened.
import { seededRng, type Rng } from "@triarch/base";
import { lifecycleProgress } from "@triarch/plans";
import type { ClusterObject } from "@triarch/cluster-api";
import { Leader } from "./leader.ts";

type Progress = ReturnType<typeof lifecycleProgress>;

const [version, formerVersion] = ["0.5.0", "0.4.0"];
const [replaceAfterSeconds, upgradeTimeoutMs, demotionSeconds] = [12, 15_000, 3];
const [eventfulSeconds, quietSecondsMax] = [90, 240];
const agents = ["a1", "a2"];

export class LifecycleRun {
  readonly leader = new Leader({ "server-replace-after": `${replaceAfterSeconds}s` });
  /** What has happened at least once. */
  readonly reached = new Set<string>();
  readonly #rng: Rng;
  readonly #down = new Map<string, { readonly since: number; readonly until: number }>();
  readonly #upgraded = new Set<string>();
  readonly #agentsWithTurn = new Set<string>();
  #demoted: { readonly name: string; readonly acceptsAt: number } | undefined;
  #maintained: readonly string[] = [];
  #upgrades = 0;
  #second = 0;

  constructor(seed: number) {
    this.#rng = seededRng(seed);
    this.leader.standbys = ["s4", "s5"];
    const zones = this.#rng.int(2) === 0 ? "abcab" : "aabcc";
    for (const [i, name] of this.#servers.entries()) this.#report(name, { zone: zones.charAt(i) });
    for (const name of [...this.#servers, ...agents]) this.#runs(name, formerVersion);
  }

  /** @throws Error whose message begins with the invariant's name */
  async run(): Promise<void> {
    for (; this.#second < eventfulSeconds + quietSecondsMax; this.#second++) {
      const isEventful = this.#second < eventfulSeconds;
      if (isEventful) this.#disturb();
      this.#operate(isEventful);
      this.#obey(isEventful);
      for (const [name, { until }] of this.#down) if (until <= this.#second) this.#down.delete(name);
      this.leader.silent = [...this.#down.keys()];
      const [before, voters] = [this.#progress, this.leader.voters];
      await this.leader.run(1);
      this.#checkUpgrade(before, this.#progress, voters);
      this.#checkMaintenance(before, this.#progress, voters);
      this.#checkHealing(before, voters);
      if (!isEventful && this.#progress.upgrade?.phase === "Complete") return;
    }
    throw new Error(`convergence: ${JSON.stringify(this.#progress)}`);
  }

  get #servers(): string[] {
    return [...this.leader.voters, ...this.leader.standbys];
  }

  get #progress(): Progress {
    return lifecycleProgress(this.leader.api.get<ClusterObject>("clusters/default")?.status?.operations);
  }

  #disturb(): void {
    if (this.#rng.int(40) === 0) this.leader.restart();
    if (this.#rng.int(12) === 0) this.#turnOff(this.#follower(), 2 + this.#rng.int(2 * replaceAfterSeconds));
  }

  #operate(isEventful: boolean): void {
    const { upgrade } = this.#progress;
    const mayRequest = this.#upgrades === 0 || (upgrade?.id === `u${this.#upgrades}` && upgrade.phase === "Failed");
    if (mayRequest && this.#rng.int(isEventful ? 25 : 2) === 0) {
      const hosts = [...this.#servers, ...agents];
      this.leader.request("upgrade", { id: `u${++this.#upgrades}`, version, hosts, timeoutMs: upgradeTimeoutMs });
      this.#agentsWithTurn.clear();
    }
    if (isEventful && this.#rng.int(15) > 0) return;
    const isEnding = !isEventful || (this.#maintained.length > 0 && this.#rng.int(2) === 0);
    if (isEnding && this.#maintained.length === 0) return;
    this.#maintained = isEnding ? [] : [...new Set([...this.#maintained, this.#follower()])];
    this.leader.request("maintenance", { hosts: this.#maintained.map((name) => ({ name, id: name })) });
  }

  /** The hosts follow the orders in the progress. One in maintenance is off for as long as that lasts. */
  #obey(isEventful: boolean): void {
    const { upgrade, healing } = this.#progress;
    for (const name of admittedIn(this.#progress)) this.#turnOff(name, 2);
    const demoted = healing?.demoting?.name;
    if (demoted !== this.#demoted?.name)
      this.#demoted = demoted === undefined ? undefined : { name: demoted, acceptsAt: this.#second + demotionSeconds };
    for (const name of this.#servers) this.#report(name, { acceptsDemotion: this.#acceptsDemotion(name) });
    // The first agent goes back to its former version after its turn.
    if (upgrade?.lastAgent === agents[0]) this.#runs(agents[0]!, formerVersion);
    const name = upgrade?.turn;
    if (name === undefined) return;
    if (agents.includes(name)) return this.#runs(name, version);
    if (this.#upgraded.has(name) || this.leader.voters.some((voter) => this.#down.has(voter))) return;
    this.#upgraded.add(name);
    this.#runs(name, version);
    if (name === "s1") this.leader.restart();
    else this.#turnOff(name, isEventful && this.#rng.int(4) === 0 ? 25 : 3);
  }

  #checkUpgrade({ upgrade: before }: Progress, { upgrade: after }: Progress, voters: readonly string[]): void {
    if (after !== undefined) this.reached.add(`upgrade ${after.phase}`);
    const hasFailed = before?.phase === "Failed" && before.id === after?.id;
    demand("U3", !hasFailed || after?.phase === "Failed", "a failed upgrade continues by itself");
    const name = after?.turn;
    if (name === undefined || name === before?.turn) return;
    const pending = this.#servers.filter((server) => server !== name && !this.#upgraded.has(server));
    const isLast = name === "s1" || agents.includes(name);
    demand("U2", !isLast || pending.length === 0, `${name} has its turn before ${pending.join()}`);
    demand("U4", !this.#agentsWithTurn.has(name), `${name} has a second turn`);
    if (agents.includes(name)) return void this.#agentsWithTurn.add(name);
    demand("U1", !voters.some((voter) => this.#down.has(voter)), `${name} has its turn while a voter is down`);
  }

  #checkMaintenance(before: Progress, after: Progress, voters: readonly string[]): void {
    const away = admittedIn(after).filter((name) => voters.includes(name));
    const remaining = voters.filter((name) => !away.includes(name) && !this.#down.has(name));
    for (const name of away.filter((host) => !admittedIn(before).includes(host))) {
      this.reached.add("maintenance of a voter");
      demand("M1", remaining.length * 2 > voters.length, `${name} is admitted although that costs the quorum`);
    }
    const turns = [after.upgrade?.turn, after.healing?.turn].filter((turn) => turn !== undefined);
    demand("M2", away.length === 0 || turns.length === 0, `${turns.join()} has a turn beside ${away.join()}`);
  }

  #checkHealing(before: Progress, voters: readonly string[]): void {
    const removed = voters.find((name) => !this.leader.voters.includes(name));
    if (removed === undefined) return;
    const liveAmong = (names: readonly string[]): number => names.filter((name) => !this.#down.has(name)).length;
    const outage = this.#down.get(removed);
    this.reached.add(outage === undefined ? "exchange" : "replacement");
    const gain = liveAmong(this.leader.voters) - liveAmong(voters);
    demand("H1", gain === (outage === undefined ? 0 : 1), `the vote of ${removed} goes to a standby that is down`);
    if (outage === undefined) {
      demand("H3", this.#acceptsDemotion(removed), `${removed} loses its vote before it has accepted that`);
      return void this.leader.standbys.push(removed);
    }
    const excused = [...admittedIn(this.#progress), before.upgrade?.turn === removed && this.#progress.upgrade?.turn];
    demand("H2", !excused.includes(removed), `${removed} is replaced while it is excused`);
    demand("H2", this.#second - outage.since >= replaceAfterSeconds, `${removed} is replaced before its time`);
  }

  /** The tasks run only with a quorum, so an accident that would end it does not happen. */
  #turnOff(name: string, seconds: number): void {
    const { voters } = this.leader;
    if (voters.filter((voter) => voter !== name && !this.#down.has(voter)).length * 2 <= voters.length) return;
    const { since = this.#second, until = 0 } = this.#down.get(name) ?? {};
    this.#down.set(name, { since, until: Math.max(until, this.#second + seconds) });
  }

  #acceptsDemotion(name: string): boolean {
    return this.#demoted?.name === name && this.#demoted.acceptsAt <= this.#second;
  }

  #follower(): string {
    const followers = this.#servers.slice(1);
    return followers[this.#rng.int(followers.length)]!;
  }

  #runs(name: string, running: string): void {
    const versions = { version: running, installedVersion: version };
    if (!agents.includes(name)) return this.#report(name, versions);
    this.leader.api.put(`hosts/${name}`, { status: { role: "agent", state: "Ready", ...versions } });
  }

  #report(name: string, fields: object): void {
    this.leader.reported.set(name, { ...this.leader.reported.get(name), ...fields });
  }
}

function admittedIn({ maintenance }: Progress): string[] {
  return (maintenance?.hosts ?? []).filter(({ phase }) => phase.startsWith("Drain")).map(({ name }) => name);
}

function demand(invariant: string, holds: boolean, violation: string): void {
  if (!holds) throw new Error(`${invariant}: ${violation}`);
}
