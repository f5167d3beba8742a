import t from "tap";
import { systemPlatform, type Platform } from "@triarch/platform";
import { FakeClock, platformTimers } from "@triarch/test-support";
import { terminalProgress } from "../src/output/progress.ts";
import { awaitedBy, watchSilence } from "../src/output/silence.ts";

function command() {
  const clock = new FakeClock();
  const written = { stdout: [] as string[], stderr: [] as string[] };
  const streamOf = (texts: string[]) => ({ isTTY: false, write: (text: string) => texts.push(text) > 0 });
  const process = { stdout: streamOf(written.stdout), stderr: streamOf(written.stderr) };
  const platform = { ...systemPlatform, clock, timers: platformTimers(clock), process } as unknown as Platform;
  return { clock, platform, written, watch: watchSilence(platform, "the cluster") };
}

t.test("a silent command says on standard error what it awaits, until it ends", async (t) => {
  const { clock, platform, written, watch } = command();
  clock.advance(2_000);
  t.strictSame(written.stderr, [], "a quick one says nothing");
  platform.process.stdout.write("{}\n");
  clock.advance(4_000);
  t.match(written.stderr, [/^… Waiting for the cluster .*2\.5 s/, /5\.0 s/]);
  watch[Symbol.dispose]();
  clock.advance(10_000);
  t.equal(written.stderr.length, 2);
  t.strictSame(written.stdout, ["{}\n"]);
});

t.test("a step speaks for itself, even if its detail stays the same", async (t) => {
  const { clock, platform, written } = command();
  await terminalProgress(platform).step("Draining s1", async () => clock.advance(9_000));
  t.strictSame(
    written.stderr.map((line) => line.includes("Draining s1")),
    [true, true, true, true],
  );
});

t.test("a prompt is not interrupted", async (t) => {
  const { clock, platform, written } = command();
  platform.process.stderr.write("Continue? [y/N] ");
  clock.advance(60_000);
  t.equal(written.stderr.length, 1);
  platform.process.stderr.write("\r\n");
  clock.advance(3_000);
  t.match(written.stderr.at(-1), "Waiting");
});

t.test("commands that serve, refresh or run an editor may be silent", async (t) => {
  for (const words of ["server", "agent", "api", "up", "console", "config edit"])
    t.equal(awaitedBy(words, {}), undefined, words);
  t.equal(awaitedBy("status", { watch: true }), undefined);
  t.equal(awaitedBy("up", { detach: true }), "the cluster");
  t.equal(awaitedBy("upgrade", {}), "the cluster");
  t.equal(awaitedBy("member remove", {}), "the store's members");
});
