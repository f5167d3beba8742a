import t from "tap";
import { BytePool, seededRng } from "../src/index.ts";

t.test("arrays are zero-filled, have the requested length and do not overlap", async (t) => {
  const rng = seededRng(5);
  const pool = new BytePool();
  const lengths = [0, 16_384, 16_384, 16_384, 16_384, 1, ...Array.from({ length: 200 }, () => rng.int(20_000))];
  const taken = lengths.map((length, i) => {
    const bytes = pool.take(length);
    t.ok(bytes.length === length && bytes.every((byte) => byte === 0));
    return bytes.fill(i + 1);
  });
  t.ok(taken.every((bytes, i) => bytes.every((byte) => byte === i + 1)));
});

t.test("short arrays share a buffer, a long one has its own", async (t) => {
  const pool = new BytePool();
  t.equal(pool.take(100).buffer, pool.take(100).buffer);
  t.equal(pool.take(20_000).buffer.byteLength, 20_000);
});
