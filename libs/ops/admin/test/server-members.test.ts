import t from "tap";
import { type ClusterView, MemberAccess, recordOf, recordSecret } from "@triarch/cluster-api";
import type { Secret } from "@triarch/apimachinery";
import { systemTimers, type Timers } from "@triarch/base";
import { ApiError, TransportError, type KubeClient } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { OperationError } from "@triarch/reporting";
import { removeHostObjects } from "../src/members/server-members.ts";

const withoutPauses: Timers = { ...systemTimers, after: (_ms, run) => systemTimers.after(0, run) };
const conflict = new ApiError(409, { reason: "Conflict" });
const closed = new TransportError("other side closed", false);

/** Removes a server through an API whose first calls of one method fail. */
async function removeDespite(method: string, error: Error, failures: number) {
  const done: { record?: unknown; node?: unknown } = {};
  let version = 0;
  const call = (name: string) => {
    if (name === method && version <= failures) throw error;
  };
  const server = { name: "s2", role: "server", address: "192.0.2.2", secretHash: "" } as const;
  const client = {
    get: async () => recordSecret({ ...server, resourceVersion: String(++version) }),
    update: async (_resource: unknown, secret: Secret) => {
      call("update");
      done.record = recordOf(secret);
    },
    delete: async (_resource: unknown, key: unknown) => {
      call("delete");
      done.node = key;
    },
  };
  await removeHostObjects(client as unknown as KubeClient, "s2", withoutPauses);
  return done;
}

t.test(
  "a removal reads the record again after a conflict, or a request that reached the stopping server",
  async (t) => {
    const removed = { record: { role: "agent", nodeUid: /^$/, resourceVersion: "3" }, node: { name: "s2" } };
    t.match(await removeDespite("update", conflict, 2), removed);
    t.match(await removeDespite("update", closed, 2), removed);
    t.match(await removeDespite("delete", closed, 2), removed);
  },
);

t.test("the attempts are bounded, and a denial is not repeated", async (t) => {
  await t.rejects(removeDespite("update", conflict, Infinity), { code: 409 });
  await t.rejects(removeDespite("update", new ApiError(403, { reason: "Forbidden" }), 1), { code: 403 });
});

t.test("after a lost response, the member list decides", async (t) => {
  const access = new MemberAccess([], undefined, { platform });
  access.request = () => Promise.reject(new OperationError("unavailable", "connection reset"));
  access.view = async () => ({ members: [{ id: 1n }] }) as unknown as ClusterView;
  await t.resolves(access.remove(2n));
  await t.rejects(access.remove(1n), /connection reset/);
});
