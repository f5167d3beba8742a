// A cache falls back to its own thread without a word, so only this test shows that the thread works.
import t from "tap";
import { decodeStored, encodeProtobuf, findResource } from "@triarch/api";
import { readForeign } from "@triarch/api-storage";
import { assertDefined } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { RowThread } from "../src/large-objects/row-thread.ts";
import { pod } from "./support/test-server.ts";

t.test("the thread converts a row as the cache would, and reports one that it cannot read", async (t) => {
  const thread = new RowThread(systemPlatform);
  t.teardown(() => thread.close());
  const pods = assertDefined(findResource("", "v1", "pods"), "pods are served");
  const row = encodeProtobuf("v1", "Pod", pod("p"));
  t.strictSame(await thread.convert(pods, row, 7), readForeign(pods, decodeStored(row), 7));
  await t.rejects(thread.convert(pods, row.subarray(0, 30), 7));
});
