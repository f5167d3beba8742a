// Parsers of the flags that a Node is first registered with.
import { InvalidArgumentError } from "commander";
import type { Taint } from "@triarch/apimachinery";

/** `key=value,key=value` */
export function labelsFlag(list: string): Record<string, string> {
  return Object.fromEntries(
    list.split(",").map((item) => {
      const [, key, value = ""] = /^([^=]+)=([^=]*)$/.exec(item) ?? [];
      if (key === undefined) throw new InvalidArgumentError("Use KEY=VALUE, separated by commas.");
      return [key, value];
    }),
  );
}

/** `key=value:NoSchedule,key:NoExecute` */
export function taintsFlag(list: string): Taint[] {
  return list.split(",").map((item) => {
    const [, key, value, effect] = /^([^=:]+)(?:=([^=:]*))?:(NoSchedule|PreferNoSchedule|NoExecute)$/.exec(item) ?? [];
    if (key === undefined || effect === undefined)
      throw new InvalidArgumentError("Use KEY[=VALUE]:EFFECT, such as gpu:NoSchedule.");
    return { key, effect, ...(value === undefined ? {} : { value }) };
  });
}
