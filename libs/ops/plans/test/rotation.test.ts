// Rotations on simulated servers. Any server may believe that it leads, reports are stale, and messages arrive late.
import assert from "node:assert/strict";
import t from "tap";
import { seededRng } from "@triarch/base";
import {
  emptyKeyring,
  issuing,
  mergeKeyrings,
  parseRotationRequest,
  planRotation,
  retiring,
  trustedCertificates,
  withoutExpiredKeys,
  type Keyring,
  type RotationRequest,
  type RotationView,
} from "../src/index.ts";

const seeds = 60;
const issuer = (name: string) => ({ certificatePem: name, keyPem: name });
const first: Keyring = {
  ...emptyKeyring,
  authorities: { ca: { issuer: issuer("first"), alsoTrusted: [], successions: [] } },
};

function begin(keyring: Keyring, { id, keys }: RotationRequest, name: string): Keyring {
  const {
    authorities: { ca },
    secrets,
  } = keyring;
  assert.ok(ca);
  const added = keys.includes("secrets")
    ? { ...secrets, keys: [...secrets.keys, { name, secret: name }], next: name }
    : secrets;
  return {
    ...keyring,
    serial: keyring.serial + 1,
    rotation: { id, keys, phase: "trust" },
    authorities: { ca: { ...ca, next: issuer(name) } },
    secrets: added,
  };
}

/** @returns the number of rotations that finished, and of those that two leaders began with different keys */
function simulate(seed: number): { finished: number; contested: number } {
  const rng = seededRng(seed);
  const pick = (count: number): number => rng.int(count);
  const servers = Array.from({ length: 2 + pick(4) }, () => ({ keyring: first, history: [first] }));
  const written = new Set<string | undefined>();
  const begun: string[] = [];
  const requestOf = (number: number): RotationRequest => ({
    id: `r${number}`,
    keys: (seed + number) % 2 === 0 ? ["ca"] : ["ca", "secrets"],
  });
  let finished = 0;
  for (let step = 0; step < 1_500; step++) {
    const isCalm = step > 700;
    const server = servers[pick(servers.length)];
    const other = servers[pick(servers.length)];
    assert.ok(server && other);
    const seen = ({ history }: typeof server): Keyring =>
      history.at(isCalm ? -1 : -1 - pick(Math.min(3, history.length))) ?? first;
    let next = mergeKeyrings(server.keyring, seen(other));
    if (pick(2) === 0 && finished < 3) {
      const { keyring } = server;
      const request = requestOf(finished);
      const behind = servers.filter(
        (peer) => JSON.stringify(peer === server ? keyring : seen(peer)) !== JSON.stringify(keyring),
      );
      const view = {
        rotation: keyring.rotation,
        request,
        serversBehind: behind.map(() => "server"),
        agentsBehind: [],
        kubeconfigs: [],
      };
      const { action, progress } = planRotation({ ...view, settledMs: pick(20_000), isRewritten: pick(4) > 0 });
      if (progress?.phase === "complete") finished += 1;
      if (action === "begin") begun.push(request.id);
      const changes = {
        begin: () => begin(keyring, request, `key-${step}`),
        issue: () => issuing(keyring),
        retire: () => retiring(keyring, 0),
      };
      next = action === "none" || action === "rewrite" ? keyring : changes[action]();
    }
    if (JSON.stringify(next) !== JSON.stringify(server.keyring)) server.history.push(next);
    server.keyring = next;
    written.add(next.secrets.current);
    for (const {
      keyring: {
        authorities: { ca },
        secrets,
      },
    } of servers) {
      assert.ok(ca && next.authorities.ca);
      assert.ok(
        trustedCertificates(ca).includes(next.authorities.ca.issuer.certificatePem),
        `seed ${seed}: I1, it is trusted`,
      );
      assert.ok(
        trustedCertificates(next.authorities.ca).includes(ca.issuer.certificatePem),
        `seed ${seed}: I1, it trusts`,
      );
      for (const name of written)
        assert.ok(name === undefined || secrets.keys.some((key) => key.name === name), `seed ${seed}: I2`);
    }
  }
  for (const { keyring } of servers) assert.deepEqual(keyring, servers[0]?.keyring, `seed ${seed}: the servers agree`);
  assert.deepEqual(servers[0]?.keyring.authorities.ca?.alsoTrusted, [], `seed ${seed}: the old CAs are gone`);
  return { finished, contested: begun.length - new Set(begun).size };
}

t.test("every server accepts what any other uses, and rotations finish", async (t) => {
  const outcomes = Array.from({ length: seeds }, (_, seed) => simulate(seed));
  t.same(
    outcomes.flatMap(({ finished }, seed) => (finished === 3 ? [] : [seed])),
    [],
  );
  t.ok(
    outcomes.some(({ contested }) => contested > 0),
    "two leaders have begun the same rotation",
  );
});

t.test("what a rotation waits for", async (t) => {
  const request: RotationRequest = { id: "r", keys: ["ca"] };
  const rotation = { ...request, phase: "issue" } as const;
  const plan = (change: Partial<RotationView>) =>
    planRotation({
      rotation,
      request,
      serversBehind: [],
      agentsBehind: [],
      kubeconfigs: [],
      settledMs: 60_000,
      isRewritten: true,
      ...change,
    });
  const forced = { ...request, force: true };
  const off = [{ name: "a1", isOff: true }];
  t.equal(plan({}).action, "retire");
  t.equal(plan({ settledMs: 100 }).action, "none");
  t.equal(plan({ isRewritten: false }).action, "rewrite");
  t.match(plan({ agentsBehind: off }), { action: "none", progress: { waitingFor: [{ kind: "agent", name: "a1" }] } });
  t.match(plan({ kubeconfigs: ["alice"] }), { action: "none", progress: { waitingFor: [{ kind: "kubeconfig" }] } });
  t.equal(plan({ request: forced, agentsBehind: off, kubeconfigs: ["alice"] }).action, "retire");
  t.equal(plan({ request: forced, agentsBehind: [{ name: "a1", isOff: false }] }).action, "none");
  t.equal(plan({ request: forced, serversBehind: ["s3"] }).action, "none");
  for (const held of [undefined, { ...request, id: "other" }, { ...request, stopAfter: "trust" as const }])
    t.match(plan({ request: held }), { action: "none", progress: { id: "r", isPaused: true } });
});

t.test("a former service account key expires only after its rotation has ended", async (t) => {
  const rotation = { id: "r", keys: ["service-account"], phase: "issue" } as const;
  const keyring: Keyring = {
    ...emptyKeyring,
    rotation,
    serviceAccount: { keyPem: "new", former: [{ publicKeyPem: "old" }] },
  };
  t.equal(withoutExpiredKeys(keyring, Number.MAX_SAFE_INTEGER), undefined);
  t.equal(withoutExpiredKeys(retiring(keyring, 100), 99), undefined);
  t.same(withoutExpiredKeys(retiring(keyring, 100), 100)?.serviceAccount?.former, []);
});

t.test("requests are validated", async (t) => {
  t.match(parseRotationRequest({ id: "a", keys: ["secrets", "ca"] }), { keys: ["ca", "secrets"] });
  const valid = { id: "a", keys: ["ca"] };
  const changes = [
    { id: "" },
    { keys: [] },
    { keys: ["ca", "x"] },
    { keys: "ca" },
    { stopAfter: "retire" },
    { force: "yes" },
    { graceSeconds: -1 },
    { extra: 1 },
  ];
  for (const value of [null, "ca", ...changes.map((change) => ({ ...valid, ...change }))])
    t.type(parseRotationRequest(value), "string", JSON.stringify(value));
});
