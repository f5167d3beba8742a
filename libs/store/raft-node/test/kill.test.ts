import t from "tap";
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { freePort, waitFor } from "@triarch/test-support";
import type { MemberConfig, Order, Report } from "./member-process.ts";
import { tempDir, texts } from "./support.ts";

const noReport: Report = { leader: 0, term: 0, count: 0 };

class Member {
  readonly config: MemberConfig;
  report: Report = noReport;
  /** Kept apart, because the next report may follow at once. */
  #items: readonly string[] | undefined;
  #child: ChildProcess | undefined;

  constructor(config: MemberConfig) {
    this.config = config;
  }

  start(): void {
    this.report = noReport;
    const child = fork(join(import.meta.dirname, "member-process.ts"), [JSON.stringify(this.config)]);
    child.on("message", (report: Report) => {
      this.report = report;
      this.#items ??= report.items;
    });
    this.#child = child;
  }

  order(order: Order): void {
    this.#child?.send(order);
  }

  async items(): Promise<readonly string[]> {
    this.#items = undefined;
    this.order({ list: true });
    await waitFor(() => this.#items !== undefined, { what: "the list" });
    return this.#items ?? [];
  }

  async kill(): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (child === undefined || child.exitCode !== null) return;
    child.kill("SIGKILL");
    await once(child, "exit");
  }
}

t.setTimeout(100_000); // nine processes are started

t.test("repeated kill -9 of the leader: each is replaced promptly, and no committed entry is lost", async (t) => {
  const dir = tempDir(t);
  const ports = { 1: await freePort(), 2: await freePort(), 3: await freePort() };
  const members = ([1, 2, 3] as const).map(
    (id) => new Member({ id, dir: join(dir, String(id)), port: ports[id], ports }),
  );
  t.teardown(() => Promise.all(members.map((member) => member.kill())).then(() => undefined));
  for (const member of members) member.start();
  const leaderAmong = async (among: readonly Member[]): Promise<Member> => {
    const ids = among.map(({ config }) => config.id);
    await waitFor(
      () => among.every(({ report }) => report.leader === among[0]?.report.leader && ids.includes(report.leader)),
      { what: "a leader" },
    );
    return among.find(({ config, report }) => config.id === report.leader) as Member;
  };
  const acknowledged: string[] = [];
  for (let round = 0; round < 3; round++) {
    const leader = await leaderAmong(members);
    const survivors = members.filter((member) => member !== leader);
    const batch = texts(`round${round}`, 500);
    leader.order({ propose: batch.slice(0, 400) });
    await waitFor(() => leader.report.count >= acknowledged.length + 400, { what: "applied by the leader" });
    acknowledged.push(...batch.slice(0, 400));
    leader.order({ propose: batch.slice(400) });
    const killedMs = performance.now();
    await leader.kill();
    const next = await leaderAmong(survivors);
    t.pass(`round ${round}: ${(performance.now() - killedMs).toFixed(0)} ms to the next leader`);
    const goOn = `go on ${round}`;
    next.order({ propose: [goOn] });
    // The last of the dead leader's proposals may or may not be there.
    await waitFor(() => next.report.count > acknowledged.length, { what: "goes on" });
    let items = await next.items();
    while (!items.includes(goOn)) items = await next.items();
    t.strictSame(items.slice(0, acknowledged.length), acknowledged);
    acknowledged.splice(0, Number.POSITIVE_INFINITY, ...items);
    leader.start();
    await waitFor(() => leader.report.count >= acknowledged.length, { what: "back and caught up" });
    t.strictSame((await leader.items()).slice(0, acknowledged.length), acknowledged);
  }
});

t.test("committed entries survive kill -9 of all three members", async (t) => {
  const dir = tempDir(t);
  const ports = { 1: await freePort(), 2: await freePort(), 3: await freePort() };
  const members = ([1, 2, 3] as const).map(
    (id) => new Member({ id, dir: join(dir, String(id)), port: ports[id], ports }),
  );
  t.teardown(() => Promise.all(members.map((member) => member.kill())).then(() => undefined));
  for (const member of members) member.start();
  await waitFor(() => members.every(({ report }) => report.leader !== 0), { what: "a leader" });
  members[0]?.order({ propose: texts("x", 300) });
  await waitFor(() => members.some(({ report }) => report.count === 300), { what: "applied somewhere" });
  await Promise.all(members.map((member) => member.kill()));
  for (const member of members) member.start();
  await waitFor(() => members.every(({ report }) => report.count === 300), { what: "applied everywhere" });
  t.strictSame(await members[1]?.items(), texts("x", 300));
});
