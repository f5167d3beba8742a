// The settings as code reads them: `node-failover: "10s"` is `nodeFailoverMs: 10_000`. The table yields names and types.
// Only the strings are stored, sent and passed to processes, because another spelling of a value would restart them.
import { parseDurationMs } from "@triarch/base";
import {
  settingNames,
  settingTable,
  type Setting,
  type SettingDefinitions,
  type SettingName,
  type Settings,
} from "./settings.ts";

/** Every setting, with its default. Without one, a list is empty, a boolean is false, and the others are undefined. */
export type TypedSettings = {
  readonly [Name in SettingName as PropertyOf<Name>]: ValueOf<SettingDefinitions[Name]>;
};

type PropertyOf<Name extends SettingName> =
  `${CamelCase<Name>}${SettingDefinitions[Name]["type"] extends "duration" ? "Ms" : ""}`;

type CamelCase<Name extends string> = Name extends `${infer First}-${infer Rest}`
  ? `${First}${Capitalize<CamelCase<Rest>>}`
  : Name;

type ValueOf<Definition extends Setting> =
  | (Definition extends { readonly choices: readonly string[] }
      ? Definition["choices"][number]
      : NonNullable<Parsed<Definition>>)
  | (Definition extends { readonly default: string } ? never : Extract<Parsed<Definition>, undefined>);

type Parsed<Definition extends Setting> = ReturnType<(typeof parsers)[Definition["type"]]>;

type Items = readonly string[];

type Pair = readonly [key: string, value: string];

export function splitPair(item: string): Pair {
  const [key = "", ...value] = item.split("=");
  return [key, value.join("=")];
}

const asList = (items: Items): Items => items;
const splitAtCommas = (items: Items): Items => items.flatMap((item) => item.split(",")).map((item) => item.trim());
const asString = (items: Items): string | undefined => items.join() || undefined;
const asNumber = (items: Items): number | undefined => Number(items.join()) || undefined;

const parsers = {
  name: asString,
  ip: asString,
  pool: asString,
  file: asString,
  directory: asString,
  string: asString,
  levels: asString,
  time: asString,
  port: asNumber,
  count: asNumber,
  names: asList,
  strings: asList,
  plugins: asList,
  files: asList,
  boolean: (items: Items): boolean => items.join() === "true",
  duration: (items: Items): number => parseDurationMs(items.join()) ?? 0,
  cidrs: splitAtCommas,
  networks: splitAtCommas,
  addresses: splitAtCommas,
  pairs: (items: Items): readonly Pair[] => items.map(splitPair),
};

/** `Settings` are immutable, and an entry lives only as long as its key. */
const cache = new WeakMap<Settings, TypedSettings>();

/**
 * Parses each `Settings` object once. It never throws: input is validated where it enters, and another version may have
 * stored it. An unknown key is ignored, an invalid duration is 0, and an invalid number or choice is the default.
 */
export function typedSettings(settings: Settings): TypedSettings {
  const cached = cache.get(settings);
  if (cached !== undefined) return cached;
  const entries = settingNames.map((name) => [propertyOf(name), parse(settingTable[name], settings[name])]);
  const typed = Object.fromEntries(entries) as TypedSettings;
  cache.set(settings, typed);
  return typed;
}

/** For a program that runs without a supervisor, or gets no flag for a setting that was not given. */
export const settingDefaults: TypedSettings = typedSettings({});

/** The pod and Service networks, each with the name of its setting for messages. */
export function clusterNetworks(settings: Settings): readonly { readonly name: SettingName; readonly cidrs: Items }[] {
  const { clusterCidr, serviceCidr } = typedSettings(settings);
  return [
    { name: "cluster-cidr", cidrs: clusterCidr },
    { name: "service-cidr", cidrs: serviceCidr },
  ];
}

function propertyOf(name: SettingName): string {
  const camelCase = name.replace(/-(.)/g, (_, initial: string) => initial.toUpperCase());
  return settingTable[name].type === "duration" ? `${camelCase}Ms` : camelCase;
}

function parse({ type, choices, default: fallback }: Setting, stored: unknown): unknown {
  const items = itemsOf(stored);
  const isGiven = choices?.includes(items.join()) ?? items.length > 0;
  return (isGiven ? parsers[type](items) : undefined) ?? parsers[type](itemsOf(fallback));
}

/** A file that was edited by hand may have a number or a boolean in place of a string. */
function itemsOf(stored: unknown): Items {
  return [stored]
    .flat()
    .filter((item) => item !== "" && ["string", "number", "boolean"].includes(typeof item))
    .map(String);
}
