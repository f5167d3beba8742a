import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { utf8, utf8Text } from "@triarch/base";
import { handle, serveGrpc } from "@triarch/grpc";
import { FakeClock } from "@triarch/test-support";
import { kmsMethods, PluginSeeds, transformerFor, type KmsSeeds } from "../src/index.ts";

t.test("a plugin that is unhealthy or wrong", async (t) => {
  await using folder = await mkdtempDisposable(join(tmpdir(), "triarch-kms-"));
  const socket = join(folder.path, "s");
  const state = { healthz: "ok", keyId: "1", decrypts: true };
  const clock = new FakeClock();
  const server = await serveGrpc(socket, [
    handle(kmsMethods.status, () => ({ ...state, version: "v2" })),
    handle(kmsMethods.encrypt, ({ plaintext }) => ({ ciphertext: plaintext, keyId: state.keyId })),
    handle(kmsMethods.decrypt, ({ ciphertext }) => ({ plaintext: state.decrypts ? ciphertext : utf8("other") })),
  ]);
  t.teardown(() => server.close());
  const provider = { provider: "kms", name: "p", endpoint: `unix://${socket}`, timeoutMs: 30_000 } as const;
  const plugin = new PluginSeeds(provider, clock);
  const seeds: KmsSeeds = {
    forWriting: () => plugin.forWriting(),
    unwrapped: (_provider, wrapped) => plugin.unwrapped(wrapped),
    keyId: () => plugin.keyId,
  };
  const transformer = transformerFor(
    { rules: [{ resources: ["*.*"], keys: [provider] }] },
    { group: "", resource: "secrets" },
    seeds,
  );
  await plugin.refresh();
  const stored = transformer.toStorage("/a", utf8("pin"));
  t.throws(() => transformer.fromStorage("/b", stored), /damaged/, "a value cannot move to another key");
  for (let length = 9; length < stored.length; length++)
    t.throws(() => transformer.fromStorage("/a", stored.subarray(0, length)));

  Object.assign(state, { keyId: "2", decrypts: false });
  await plugin.refresh();
  t.match(plugin.problem, "does not decrypt what it has encrypted");
  t.equal(plugin.keyId, "1");

  state.healthz = "sealed";
  clock.advance(179_000);
  await plugin.refresh();
  t.ok(transformer.toStorage("/a", utf8("pin")), "writes continue for three minutes");
  clock.advance(1_000);
  t.throws(() => transformer.toStorage("/a", utf8("pin")), /is down: it reports "sealed"/);
  t.equal(utf8Text(transformer.fromStorage("/a", stored).value), "pin");
});
