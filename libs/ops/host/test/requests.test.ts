import t from "tap";
import { parseAddress } from "../src/join/requests.ts";

t.test("a request to sign needs no address", async (t) => {
  t.equal(parseAddress({}), undefined);
  t.equal(parseAddress({ address: "" }), undefined);
  t.equal(parseAddress({ address: "192.0.2.7" }), "192.0.2.7");
  t.throws(() => parseAddress({ address: "*.example.test" }), /no valid address/);
});
