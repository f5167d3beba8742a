import t from "tap";
import { signMark, verifiedMark } from "../src/port/agent-marks.ts";

t.test("a node cannot invent a mark", async (t) => {
  const signed = signMark(Uint8Array.of(1, 2, 3), "key");
  t.same([...verifiedMark(signed, "key")], [1, 2, 3]);
  const altered = Buffer.concat([Buffer.from(signed, "base64"), Uint8Array.of(4)]).toString("base64");
  for (const forged of [altered, signMark(Uint8Array.of(1), "another key"), signed.slice(0, 20), "", 7, undefined])
    t.equal(verifiedMark(forged, "key").length, 0);
});
