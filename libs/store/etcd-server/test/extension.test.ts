import t from "tap";
import { assertDefined, utf8, utf8Text } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";
import { startStoreMember, type MemberAccess } from "../src/index.ts";

t.test("an extension writes through its member, and can still read while it closes", async (t) => {
  const started: MemberAccess[] = [];
  const readAtClose: string[] = [];
  const store = await startStoreMember(systemPlatform, {
    name: "m1",
    dataDir: t.testdir({}),
    clusterToken: "test",
    initialMembers: [{ name: "m1", peerUrls: ["http://127.0.0.1:0"] }],
    listenPeer: { host: "127.0.0.1", port: 0 },
    logger: silentLogger,
    onFatal: (error) => t.error(error),
    startExtension: (member) => {
      started.push(member);
      return { close: async () => void readAtClose.push(utf8Text(assertDefined(member.read("k"), "k").value)) };
    },
  });
  await store.server.readBarrier();
  t.equal(started.length, 1);
  const member = assertDefined(started[0], "the extension has started");
  const absent = new Map([["k", 0]]);
  t.equal(await member.write(new Map([["k", utf8("first")]]), absent), true);
  t.equal(await member.write(new Map([["k", utf8("second")]]), absent), false);
  await store.close();
  t.same(readAtClose, ["first"]);
});
