// The thread that parses large YAML bodies. See yaml-thread.ts.
import { type FailureStatus, StatusError } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { runIfThread, type Platform } from "@triarch/platform";
import { readYaml, YamlError, type YamlText } from "./yaml.ts";

export type YamlOutcome =
  | { readonly kind: "parsed"; readonly yaml: YamlText }
  | { readonly kind: "malformed"; readonly message: string }
  | { readonly kind: "rejected"; readonly status: FailureStatus };

export function main(platform: Platform): void {
  const parent = assertDefined(platform.threads.parentPort, "yaml-worker.ts runs only as a worker thread");
  parent.on("message", (text: string) => parent.postMessage(parse(text)));
}

function parse(text: string): YamlOutcome {
  try {
    return { kind: "parsed", yaml: readYaml(text) };
  } catch (error) {
    if (error instanceof YamlError) return { kind: "malformed", message: error.message };
    if (error instanceof StatusError) return { kind: "rejected", status: error.status };
    throw error;
  }
}

await runIfThread(main);
