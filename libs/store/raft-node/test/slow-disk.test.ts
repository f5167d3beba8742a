// A leader whose disk is slow or hangs.
import { join } from "node:path";
import t from "tap";
import { assertDefined } from "@triarch/base";
import { systemPlatform as platform } from "@triarch/platform";
import { RawNode } from "@triarch/raft";
import { waitFor } from "@triarch/test-support";
import { nodeWalDisk, type WalDisk } from "@triarch/wal";
import { proposeAll, TestCluster } from "./support.ts";

/** The real file system, whose `fdatasync` can be held up. */
class HeldDisk {
  held = false;
  waiting = 0;
  #release: (() => void)[] = [];

  over(directory: string): WalDisk {
    const disk = nodeWalDisk(directory, { platform });
    return {
      ...disk,
      open: async (name, mode) => {
        const file = await disk.open(name, mode);
        return {
          ...file,
          fdatasync: async () => {
            if (this.held) {
              this.waiting += 1;
              await new Promise<void>((resolve) => this.#release.push(resolve));
            }
            return file.fdatasync();
          },
        };
      },
    };
  }

  letGo(): void {
    this.held = false;
    for (const release of this.#release.splice(0)) release();
  }
}

t.test("a leader with a slow disk keeps sending heartbeats, and one whose disk hangs is replaced", async (t) => {
  const heard = new Map<bigint, number>();
  const disks = new Map([1n, 2n, 3n].map((id) => [id, new HeldDisk()]));
  const cluster = new TestCluster(t, [1n, 2n, 3n]);
  t.teardown(() => disks.forEach((disk) => disk.letGo()));
  for (const member of cluster.members) {
    await cluster.startOne(member, {
      walDisk: (disks.get(member.id) as HeldDisk).over(join(member.dir, "wal")),
      measures: {
        heartbeatDelay: () => heard.set(member.id, (heard.get(member.id) ?? 0) + 1),
        logWrite: () => undefined,
      },
    });
  }
  const leader = await cluster.leader();
  const disk = disks.get(leader.id) as HeldDisk;
  const followers = cluster.members.filter(({ id }) => id !== leader.id);
  const { term } = leader.node.status();

  disk.held = true;
  proposeAll(leader.node, ["held"]);
  await waitFor(() => disk.waiting > 0, { what: "the leader waits for its disk" });
  const before = new Map(heard);
  const heardMore = (id: bigint): boolean => (heard.get(id) ?? 0) >= (before.get(id) ?? 0) + 4;
  await waitFor(() => followers.every(({ id }) => heardMore(id)), {
    what: "both followers hear it four times meanwhile",
  });
  t.ok(followers.every(({ node }) => node?.status().term === term && node.leader === leader.id));

  await waitFor(() => followers.some(({ node }) => node?.isLeader === true), { what: "another leads" });
  t.equal(disk.waiting, 1);
  disk.letGo();
  proposeAll((await cluster.leader()).node, ["after"]);
  const last = (): (string | undefined)[] => cluster.members.map(({ machine }) => machine.items.at(-1));
  await waitFor(() => last().every((item) => item === "after"), { what: "all go on together" });
  // If an earlier write was already waiting for the disk, the first proposal never reached the log.
  const [all] = new Set(cluster.members.map(({ machine }) => machine.items.join()));
  t.match(all, /^(held,)?after$/);
  t.ok(cluster.members.every(({ machine, fatal }) => machine.items.join() === all && fatal.length === 0));
});

t.test("a member that returns from a hung disk is not sent its missing entries once for each heartbeat", async (t) => {
  const [entryCount, readCount] = [100, 200];
  const disks = new Map([1n, 2n, 3n].map((id) => [id, new HeldDisk()]));
  const cluster = new TestCluster(t, [1n, 2n, 3n]);
  t.teardown(() => disks.forEach((disk) => disk.letGo()));
  for (const member of cluster.members)
    await cluster.startOne(member, { walDisk: (disks.get(member.id) as HeldDisk).over(join(member.dir, "wal")) });
  const stalled = await cluster.leader();
  const disk = disks.get(stalled.id) as HeldDisk;
  disk.held = true;
  proposeAll(stalled.node, ["held"]);
  const successor = () => cluster.members.find(({ id, node }) => id !== stalled.id && node?.isLeader === true)?.node;
  await waitFor(() => successor() !== undefined, { what: "another leads" });
  const leader = assertDefined(successor(), "another leads");
  proposeAll(
    leader,
    Array.from({ length: entryCount }, (_, index) => `${index}`),
  );
  // Each read causes a heartbeat.
  for (let count = 0; count < readCount; count++) await leader.readIndex();

  const steps = t.capture(RawNode.prototype, "step", Reflect.get(RawNode.prototype, "step"));
  disk.letGo();
  await waitFor(() => stalled.machine.items.length >= entryCount, { what: "it has caught up" });
  proposeAll((await cluster.leader()).node, ["after"]);
  await waitFor(() => stalled.machine.items.at(-1) === "after", { what: "all that was sent has arrived" });
  const messages = steps().map(({ args }) => args[0]);
  const copies = messages.filter(({ to, entries }) => to === stalled.id && entries.length >= entryCount).length;
  t.ok(copies > 0 && copies < readCount / 10, `they were sent ${copies} times`);
});
