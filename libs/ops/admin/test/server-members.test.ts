import t from "tap";
import type { Secret } from "@triarch/apimachinery";
import { ApiError, type KubeClient } from "@triarch/client";
import { recordOf, recordSecret } from "@triarch/host";
import { revokeRecord } from "../src/members/server-members.ts";

/** A server's record, which another writer changes after each of the first reads. */
function contestedRecord(conflicts: number) {
  const written: Secret[] = [];
  let version = 0;
  const server = { name: "s2", role: "server", address: "192.0.2.2", secretHash: "" } as const;
  const client = {
    get: async () => recordSecret({ ...server, resourceVersion: String(++version) }),
    update: async (_resource: unknown, secret: Secret) => {
      if (version <= conflicts) throw new ApiError(409, { reason: "Conflict" });
      written.push(secret);
    },
  };
  return { client: client as unknown as KubeClient, written };
}

t.test("a revocation that loses to another write reads the record again", async (t) => {
  const { client, written } = contestedRecord(2);
  await revokeRecord(client, "s2");
  t.match(written.map(recordOf), [{ role: "agent", nodeUid: /^$/, resourceVersion: "3" }]);
});

t.test("the attempts are bounded", (t) =>
  t.rejects(revokeRecord(contestedRecord(Infinity).client, "s2"), { code: 409 }),
);
