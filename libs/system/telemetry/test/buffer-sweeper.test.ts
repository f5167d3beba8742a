import { execFile } from "node:child_process";
import { promisify } from "node:util";
import t from "tap";
import { BufferSweeper, watchedTurns } from "../src/buffer-sweeper.ts";

const mib = 2 ** 20;

function thread() {
  const state = { liveBytes: 10 * mib, deadBytes: 0, sweeps: 0, checks: 0, nowMs: 0 };
  const waiting: (() => void)[] = [];
  const sweeper = new BufferSweeper({
    bufferBytes: () => ((state.checks += 1), state.liveBytes + state.deadBytes),
    collectYoung: () => void Object.assign(state, { deadBytes: 0, sweeps: state.sweeps + 1 }),
    nowMs: () => state.nowMs,
    onNextTurn: (callback) => void waiting.push(callback),
  });
  const run = (turns: number, { live = 0, dead = 0, ms = 0 } = {}): void => {
    for (let turn = 0; turn < turns; turn++) {
      state.nowMs += ms;
      state.liveBytes += live;
      state.deadBytes += dead;
      for (const callback of waiting.splice(0)) callback();
    }
  };
  return { state, sweeper, run };
}

t.test("a thread at rest is watched for a bounded time, once in each turn", async (t) => {
  const { state, sweeper, run } = thread();
  sweeper.expectTransfer();
  sweeper.expectTransfer();
  run(10_000);
  t.match(state, { checks: watchedTurns, sweeps: 0 });
  sweeper.expectTransfer();
  run(10_000, { ms: 100 });
  t.equal(state.checks, watchedTurns + 6, "and for half a second, if its turns are rare");
});

t.test("small requests are not watched for long, and a transfer on an old connection is found", async (t) => {
  const { state, sweeper, run } = thread();
  sweeper.expectTransfer();
  for (let second = 0; second < 5; second++) {
    sweeper.sample(state.liveBytes + state.deadBytes);
    run(1_000, { dead: 4 * 1024 });
  }
  t.match(state, { checks: watchedTurns, sweeps: 0 });
  run(100, { dead: mib });
  sweeper.sample(state.liveBytes + state.deadBytes);
  run(1);
  t.equal(state.deadBytes, 0);
});

t.test("a transfer is swept for as long as it lasts", async (t) => {
  const { state, sweeper, run } = thread();
  sweeper.expectTransfer();
  run(10_000, { dead: 64 * 1024, ms: 1 });
  t.ok(state.deadBytes < 7 * mib);
  t.ok(state.sweeps < 110, `${state.sweeps} sweeps for 625 MiB`);
});

t.test("buffers that stay cause no sweep in every turn", async (t) => {
  const { state, sweeper, run } = thread();
  sweeper.expectTransfer();
  run(100, { live: mib });
  run(10_000);
  t.equal(state.sweeps, 14);
});

t.test("a real thread receives 200 MiB with few dead buffers", async (t) => {
  const script = `
    import { once } from "node:events";
    import { connect, createServer } from "node:net";
    import { manageThreadMemory } from ${JSON.stringify(import.meta.resolve("../src/thread-memory.ts"))};
    manageThreadMemory();
    const chunk = Buffer.alloc(${mib});
    const server = createServer(async (socket) => {
      for (let count = 0; count < 200; count++) if (!socket.write(chunk)) await once(socket, "drain");
      socket.end();
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
    let peakBytes = 0;
    const client = connect(server.address().port, "127.0.0.1");
    await once(client.on("data", () => (peakBytes = Math.max(peakBytes, process.memoryUsage().external))), "end");
    console.log(peakBytes);
    process.exit();`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "--eval", script]);
  t.ok(Number(stdout) < 30 * mib, `${stdout.trim()} bytes at the peak`);
});
