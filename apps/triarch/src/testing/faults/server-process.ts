// One of the three servers of a test with faults. Its parent decides the faults, so that the schedule outlives a failover.
import { setTimeout as delay } from "node:timers/promises";
import { startApiServer } from "@triarch/apiserver";
import { messageOf } from "@triarch/base";
import type { FaultSource, RunningApiServer, WriteFault } from "@triarch/kube-apiserver";
import { optionsOf } from "../server-source.ts";
import type { ServerOrder, ServerReport, StartOrder } from "./protocol.ts";

const rolePollMs = 25;
/** A suite's own client opts out of conflicts, unknown outcomes and expired watches with this user agent. */
const exemptUserAgent = "no-faults";
/** The components' writes would shift the numbers of the suite's. */
const exemptUsers = /^system:(apiserver$|kube-|node:|serviceaccount:kube-system:)/;
/** envtest installs CRDs and webhooks without retries. */
const exemptGroups = ["apiextensions.k8s.io", "admissionregistration.k8s.io"];

/** Both are bounded by the server's limits on requests in flight and on streams. */
const waitingWrites = new Map<number, (fault: WriteFault | undefined) => void>();
const watches = new Set<() => void>();
let writeCount = 0;

const faults: FaultSource = {
  covers: ({ user, userAgent, group }) =>
    !userAgent.includes(exemptUserAgent) && !exemptUsers.test(user) && !exemptGroups.includes(group),
  faultOf: (write) =>
    new Promise((resolve) => {
      waitingWrites.set(++writeCount, resolve);
      report({ kind: "write", id: writeCount, write });
    }),
  onExpiry: (expire) => {
    watches.add(expire);
    return () => watches.delete(expire);
  },
};

function report(message: ServerReport): void {
  // An error means that the parent is gone, and `disconnect` follows.
  process.send?.(message, () => undefined);
}

function obey(order: ServerOrder): void {
  switch (order.kind) {
    case "start":
      return void serve(order).catch((error: unknown) => report({ kind: "failed", message: messageOf(error) }));
    case "expireWatches":
      for (const expire of watches) expire();
      return;
    case "fault":
      waitingWrites.get(order.id)?.(order.fault);
      return void waitingWrites.delete(order.id);
  }
}

async function serve({ source, overrides }: StartOrder): Promise<never> {
  const server = await startApiServer({ ...(await optionsOf(source)), ...overrides, test: { faults } });
  throw await Promise.race([server.failed, reportRoles(server)]);
}

async function reportRoles(server: RunningApiServer): Promise<never> {
  let reported: boolean | undefined;
  for (;;) {
    const isLeader = await server.isLeader();
    if (isLeader !== reported) report({ kind: "role", isLeader });
    reported = isLeader;
    await delay(rolePollMs);
  }
}

// envtest and a terminal signal the whole process group. The parent would take an exit for a crash.
for (const signal of ["SIGTERM", "SIGINT"]) process.on(signal, () => undefined);
process.on("message", obey).once("disconnect", () => process.exit());
if (!process.connected) process.exit();
