import { ok } from "node:assert/strict";
import * as fc from "fast-check";
import t from "tap";
import { utf8, utf8Text } from "@triarch/base";
import { hasFailed, type OperationError } from "@triarch/reporting";
import { packReceivers, parseReceivers } from "../src/settings/notify-addresses.ts";
import { parseSettings } from "../src/settings/parse-settings.ts";

const parse = (text: string) => parseReceivers("notify", utf8(text));

t.test("each kind of URL", async (t) => {
  for (const [given, kind, url = given] of [
    ["https://example.test/hook", "webhook"],
    ["https://ntfy.sh/shop", "ntfy"],
    ["NTFY+http://:tk@example.test/shop", "ntfy", "http://:tk@example.test/shop"],
    ["https://hooks.slack.com/services/T/B/x", "slack"],
    ["alertmanager+http://example.test:9093", "alertmanager", "http://example.test:9093/api/v2/alerts"],
    ["alertmanager+http://example.test/am/api/v2/alerts/", "alertmanager", "http://example.test/am/api/v2/alerts"],
  ] as const)
    t.has(parse(given), [{ kind, url }], given);
  t.has(parse("smtp://me@example.test:pw@mail.test:587?to=a+b@example.test,c@example.test"), [
    {
      kind: "mail",
      label: "mail at mail.test:587",
      from: "me@example.test",
      to: ["a+b@example.test", "c@example.test"],
    },
  ]);
});

t.test("a file as people save it", async (t) => {
  const clean = packReceivers("notify", utf8("https://a.test/\nhttps://b.test/"));
  const text = '\ufeff# ours\r\n  "https://a.test/"\r\n\r\nhttps://b.test/ \r\nhttps://b.test/\r\n';
  t.same(packReceivers("notify", utf8(text)), clean);
  t.same(packReceivers("notify", Buffer.from(text, "utf16le")), clean);
  t.same(packReceivers("notify", clean), clean);
  t.match(utf8Text(clean), /\n# [\da-f]{32}\n$/);
});

t.test("a mistake is rejected with its cause", async (t) => {
  for (const [given, cause] of [
    ["# nothing", /no URL/],
    ["example.test/hook", /no scheme/],
    ["ftp://example.test/", /unknown scheme/],
    ["https://a.test/ https://b.test/", /space/],
    ["https://ntfy.sh/", /topic/],
    ["smtp://me:1#2@mail.test?to=a@b.test", /not valid/],
    ["smtp://me:100%@mail.test?to=a@b.test", /not valid/],
    ["smtp://mail.test", /no recipient/],
    ["smtp://mail.test?to=a@b.test&tls=off", /parameter/],
    ["smtp://mail.test?to=a@b.test%0aBcc:c@d.test", /invalid mail address/],
    [Array.from({ length: 9 }, (_, i) => `https://a.test/${i}`).join("\n"), /9 URLs/],
  ] as const)
    t.throws(() => parse(given), cause, given);
  t.throws(() => parseReceivers("heartbeat-url", utf8("smtp://mail.test?to=a@b.test")), /unknown scheme/);
  const source = { names: ["notify"], prefix: "--", folder: "." } as const;
  t.throws(() => parseSettings({ notify: "https://a.test/" }, source), /must be a file/);
});

t.test("no input crashes the parser, or shows a secret", async (t) => {
  const part = fc.constantFrom(..."https:// smtp:// ntfy+ secret : @ / ? to= a@b % # [ \n host.test &".split(" "));
  const property = fc.property(fc.array(part, { maxLength: 12 }), (parts) => {
    try {
      parse(parts.join(""));
    } catch (error) {
      const { message, remedy } = error as OperationError;
      ok(hasFailed(error, "usage") && !`${message}${remedy}`.includes("secret"), message);
    }
  });
  await t.resolves(fc.assert(property, { seed: 1, numRuns: 3_000 }));
});
