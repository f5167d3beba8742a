// The end of a confined program.
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { Program } from "../src/programs/program.ts";
import { confined, inBackground } from "../src/programs/sandbox.ts";
import { isolate, sh, signal } from "./support/test-pool.ts";

const skip = isolate(import.meta.filename);

t.test("a sandbox that is killed at any moment of its start leaves no process", { skip }, async (t) => {
  const seconds = `600.${process.pid}`;
  // As a pattern, it does not match the search's own command line.
  const search = 'grep -las "600[.]$1" /proc/[0-9]*/cmdline || true';
  const left = () => sh(search, String(process.pid)).match(/\d+/g) ?? [];
  t.teardown(() => left().forEach((pid) => process.kill(Number(pid), "SIGKILL")));
  const command = confined({}, ["sleep", seconds]);
  const cell = new Int32Array(new SharedArrayBuffer(4));
  for (let step = 0; step < 100; step++) {
    using _ = new Program(platform, step % 2 === 0 ? command : inBackground(command), { signal, purpose: "sleep" });
    Atomics.wait(cell, 0, 0, step / 8);
  }
  await waitFor(() => left().length === 0, { timeoutMs: 10_000 }).catch(() => undefined);
  t.same(left(), []);
});
