// Reads the words after an action's name.
import type { Host } from "../site/host.ts";
import { together } from "../together.ts";
import { expect } from "../violation.ts";
import type { Stage } from "./stage.ts";

export type Act = (stage: Stage, words: readonly string[]) => Promise<void>;
type HostAct = (host: Host, words: readonly string[], stage: Stage) => Promise<void>;

/** The first word names the hosts, with commas. It acts on all at once. */
export function onEach(act: HostAct): Act {
  return (stage, [names = "", ...words]) =>
    together(stage.hosts(names.split(",")).map((host) => act(host, words, stage)));
}

/** Like `onEach`, and boots the machines that are new. */
export function onEachNew(act: HostAct): Act {
  return (stage, [names = "", ...words]) =>
    together(names.split(",").map(async (name) => act(await stage.machine(name), words, stage)));
}

export function oneOf<const Value extends string>(word: string | undefined, values: readonly Value[]): Value {
  const value = values.find((candidate) => candidate === word);
  expect(value !== undefined, `"${word ?? ""}" is invalid; use ${values.join(", ")}`);
  return value;
}

export function numberIn(word = ""): number {
  expect(/^\d+$/.test(word), `"${word}" is invalid; use a whole number`);
  return Number(word);
}
