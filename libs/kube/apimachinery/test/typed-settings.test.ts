import t from "tap";
import { seededRng, type Rng } from "@triarch/base";
import {
  isListSetting,
  settingNames,
  settingTable,
  typedSettings,
  type SettingName,
  type Settings,
} from "../src/index.ts";

const seeds = Array.from({ length: 200 }, (_, seed) => seed);
const pick = <T>(rng: Rng, items: readonly T[]): T => items[rng.int(items.length)] as T;
/** In the order of the table. */
const valuesOf = (settings: Settings): unknown[] => Object.values(typedSettings(settings));

/** Chooses a value first and then spells it, so that the expectation needs no parser. */
function sample(rng: Rng, name: SettingName): readonly [stored: string | readonly string[], value: unknown] {
  const { type, choices } = settingTable[name];
  const count = 1 + rng.int(65_534);
  const words = Array.from({ length: 1 + rng.int(3) }, () => pick(rng, ["a", "b,c", "d=e", "0", "true"]));
  if (type === "port" || type === "count") return [String(count), count];
  if (type === "boolean") return count % 2 === 0 ? ["true", true] : ["false", false];
  if (type === "pairs") return [words.map((word) => `key=${word}`), words.map((word) => ["key", word])];
  if (type === "cidrs" || type === "networks" || type === "addresses") {
    const ranges = [`10.${count % 256}.0.0/16`, "fd00::/56"].slice(rng.int(2));
    return [ranges.join(), ranges];
  }
  if (type === "duration") {
    const [unit, unitMs] = pick(rng, Object.entries({ ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 }));
    return rng.int(5) === 0 ? ["0", 0] : [`${count}${unit}`, count * unitMs];
  }
  const value = isListSetting(name) ? words : pick(rng, choices ?? words);
  return [value, value];
}

t.test("an absent or empty setting has its default", async (t) => {
  const typed = typedSettings({ port: "" });
  t.equal(typed.port satisfies number, 6443);
  t.equal(typed.runtime satisfies "docker" | "cri" | "hollow", "docker");
  t.equal(typed.serverReplaceAfterMs satisfies number, 300_000);
  t.strictSame([typed.worker, typed.tlsSan, typed.virtualIp], [false, [], undefined]);
  t.strictSame(typed.serviceCidr, ["10.96.0.0/16"]);
});

t.test("every value is read back from its spelling", async (t) => {
  const defaults = valuesOf({});
  for (const seed of seeds) {
    const rng = seededRng(seed);
    const given = new Map(settingNames.filter(() => rng.int(2) === 0).map((name) => [name, sample(rng, name)]));
    const settings: Settings = Object.freeze(Object.fromEntries([...given].map(([name, [stored]]) => [name, stored])));
    const expected = settingNames.map((name, index) => given.get(name)?.[1] ?? defaults[index]);
    t.equal(JSON.stringify(valuesOf(settings)), JSON.stringify(expected), `seed ${seed}`);
  }
});

t.test("no stored value or unknown key fails, or changes the type of a setting that has a default", async (t) => {
  const garbage = [null, "", "soon", "-1", 7, true, [], [[]], ["a", null], { toString: 1 }];
  const defaults = valuesOf({});
  const failing = seeds.filter((seed) => {
    const rng = seededRng(seed);
    const values = valuesOf(Object.fromEntries([...settingNames, "newer"].map((name) => [name, pick(rng, garbage)])));
    const keepsTypes = defaults.every((value, index) => value === undefined || typeof value === typeof values[index]);
    return !keepsTypes || values.length !== defaults.length || values.some(Number.isNaN);
  });
  t.strictSame(failing, []);
  t.equal(typedSettings({ runtime: "newer" }).runtime, "docker");
  t.equal(typedSettings({ "server-replace-after": "soon" }).serverReplaceAfterMs, 0);
});

t.test("the same settings are parsed once", async (t) => {
  const settings = { port: "7443" };
  t.equal(typedSettings(settings), typedSettings(settings));
});
