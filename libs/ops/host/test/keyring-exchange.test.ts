// Servers in memory. Every caller has passed TLS, as the holder of a CA's key would.
import t from "tap";
import { newEnrolledKeys } from "@triarch/cluster-api";
import { newSecretsKey } from "@triarch/host-files";
import { emptyKeyring, type Keyring } from "@triarch/plans";
import { systemPlatform } from "@triarch/platform";
import { sentenceLogger } from "@triarch/telemetry";
import { KeyringExchange } from "../src/keys/keyring-exchange.ts";
import { sealKeyring } from "../src/keys/sealed-keyring.ts";

const key = newSecretsKey({ platform: systemPlatform });
const keyring: Keyring = { ...emptyKeyring, serial: 7, secrets: { keys: [key] } };
const urlOf = (address: string) => `https://192.0.2.${address}:6443`;

function network() {
  const listeners = new Map<string, (action: string, body: object) => unknown>();
  const [sent, log]: [string[], string[]] = [[], []];
  const start = (id: string, address = id) => {
    const [keys, url] = [newEnrolledKeys(), urlOf(address)];
    const call = async <T>(to: string, action: string, body: object) => {
      sent.push(JSON.stringify(body));
      return listeners.get(to)?.(action, body) as T;
    };
    const exchange = new KeyringExchange(systemPlatform, keys, {
      call,
      save: async () => undefined,
      logger: sentenceLogger((line) => log.push(line)),
    });
    const endpoint = { id, name: `s${id}`, apiUrl: url, etcdUrl: url, peerUrl: url };
    const report = { name: `s${id}`, endpoint, installed: { serverKey: keys.publicKey } };
    listeners.set(url, (action, body) => (action === "peers" ? { report } : exchange.receive(body, emptyKeyring, "x")));
    const follow = (ids: string[], ...reports: (typeof report)[]) => {
      const members = ids.map((member) => ({ id: member, name: `s${member}`, peerUrl: urlOf(member) }));
      return exchange.follow({ storeId: "a", ownId: id, members, isFromQuorum: true }, reports);
    };
    const requestTo = (other: KeyringExchange) => ({
      member: id,
      sealed: sealKeyring(systemPlatform, emptyKeyring, keys, other.publicKey),
    });
    return { exchange, report, follow, requestTo };
  };
  return { start, sent, log, listeners };
}

t.test("members exchange their keyrings, sealed and logged, until one is removed", async (t) => {
  const { start, sent, log } = network();
  const [s1, s2] = [start("1"), start("2")];
  await Promise.all([s1.follow(["1", "2"], s2.report), s2.follow(["1", "2"], s1.report)]);
  t.same(await s1.exchange.send(s2.report, keyring), emptyKeyring);
  t.notMatch(sent.join(), key.secret);
  t.match(log.join(), /sent keyring 7 to server s2.*sent keyring 0 to server s1/);
  const reflected = { ...(JSON.parse(sent.at(-1)!) as object), member: "2" };
  for (const request of [
    reflected,
    { member: "2", keyring: emptyKeyring, ledger: [] },
    { member: "2", sealed: "" },
    null,
  ])
    t.throws(() => s1.exchange.receive(request, keyring, "x"), /enrolled key/);
  await s1.follow(["1"], s2.report);
  t.equal(await s1.exchange.send(s2.report, keyring), undefined);
  t.throws(() => s1.exchange.receive(s2.requestTo(s1.exchange), keyring, "x"), /enrolled key/);
});

t.test("a member's id or address is not enough", async (t) => {
  const { start, sent } = network();
  const [s1, s2, elsewhere] = [start("1"), start("2"), start("2", "9")];
  await s1.follow(["1", "2"], elsewhere.report, { ...elsewhere.report, endpoint: s2.report.endpoint });
  t.throws(() => s1.exchange.receive(elsewhere.requestTo(s1.exchange), keyring, "x"), /enrolled key/);
  t.equal(await s1.exchange.send({ ...elsewhere.report, installed: {} }, keyring), undefined, "nor is having no key");

  await s1.follow(["1", "2"], s2.report);
  const usurper = start("2");
  await Promise.all([s1.follow(["1", "2"], usurper.report), usurper.follow(["1", "2"], s1.report)]);
  await t.rejects(s1.exchange.send({ ...usurper.report, installed: {} }, keyring), /enrolled key/);
  t.throws(() => s1.exchange.requireEnrolled([usurper.report]), /s2 does not have the key that it enrolled/);
  t.notMatch(sent.join(), key.secret);
});

t.test("a member that is added during a rotation of the CAs gets no keys", async (t) => {
  const { start } = network();
  const [s1, s2, late] = [start("1"), start("2"), start("3")];
  await s1.follow(["1", "2", "3"], s2.report, late.report);
  const recipients = { storeId: "a", servers: [s1.exchange.publicKey, s2.exchange.publicKey] };
  const rotating: Keyring = { ...keyring, recipients, rotation: { id: "r", keys: ["ca"], phase: "trust" } };
  t.ok(s1.exchange.receive(s2.requestTo(s1.exchange), rotating, "x"));
  t.throws(() => s1.exchange.receive(late.requestTo(s1.exchange), rotating, "x"), /enrolled key/);
  t.equal(await s1.exchange.send(late.report, rotating), undefined);
  const restored = { ...rotating, recipients: { ...recipients, storeId: "earlier" } };
  t.ok(s1.exchange.receive(late.requestTo(s1.exchange), restored, "x"), "a restored cluster can get its servers back");
});

t.test("a member without an enrolled key gets no keys", async (t) => {
  const { start, sent } = network();
  const [s1, s2] = [start("1"), start("2")];
  await s1.follow(["1", "2"]);
  t.equal(await s1.exchange.send({ ...s2.report, installed: {} }, keyring), undefined);
  t.notMatch(sent.join(), key.secret);
});
