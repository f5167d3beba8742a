// node churn.ts FOLDER SEED: changes a tree in every way, quickly, until it is killed.
import fs from "node:fs";
import { seededRng } from "@triarch/base";

const [folder = "", seed = "1"] = process.argv.slice(2);
const rng = seededRng(Number(seed));
process.chdir(folder);
const names = ["a", "b", "c d", "-e", "f\u00e9"];
const name = () => names[rng.int(names.length)]!;
const path = () => Array.from({ length: 1 + rng.int(3) }, name).join("/");
const large = () => `large-${rng.int(3)}`;
const writeAt = (file: string, sizeBytes: number, atMax: number) => {
  const fd = fs.openSync(file, fs.constants.O_RDWR | fs.constants.O_CREAT);
  fs.writeSync(fd, Buffer.alloc(sizeBytes, rng.int(256)), 0, sizeBytes, rng.int(atMax));
  fs.closeSync(fd);
};
const steps = [
  () => fs.mkdirSync(path(), { recursive: true }),
  () => fs.writeFileSync(path(), String(rng.next())),
  () => writeAt(path(), 10, 9_000),
  () => fs.renameSync(path(), path()),
  () => fs.linkSync(path(), path()),
  () => fs.symlinkSync(name(), path()),
  () => fs.rmSync(path(), { recursive: rng.int(4) === 0 }),
  () => fs.chmodSync(path(), 0o700 + rng.int(0o100)),
  () => fs.lchownSync(path(), rng.int(3), rng.int(3)),
  // Neither its size nor its time shows this change.
  () => {
    writeAt("same", 1, 1);
    fs.utimesSync("same", 1, 1);
  },
  () => writeAt(large(), 8_192, 6 * 2 ** 20),
  () => writeAt(large(), 1 + rng.int(70_000), 6 * 2 ** 20),
  () => rng.int(40) === 0 && fs.truncateSync(large(), rng.int(6 * 2 ** 20)),
  () => rng.int(200) === 0 && fs.renameSync(large(), large()),
];
for (;;) {
  try {
    steps[rng.int(steps.length)]!();
  } catch {
    // Most paths do not fit most steps.
  }
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 0.2);
}
