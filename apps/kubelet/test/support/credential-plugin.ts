// A credential plugin as a shell script. It appends each request to the file `requests` beside it.
import { mkdtemp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";

export const protocol = "credentialprovider.kubelet.k8s.io/v1";

export interface PluginRequest {
  readonly image: string;
  readonly serviceAccountToken?: string;
  readonly serviceAccountAnnotations?: Readonly<Record<string, string>>;
}

/** The command that prints a response with these fields. The shell expands variables in it. */
export function respond(fields: object): string {
  const response = { apiVersion: protocol, kind: "CredentialProviderResponse", cacheKeyType: "Image", ...fields };
  return `cat <<END\n${JSON.stringify(response)}\nEND`;
}

/** @param provider fields of its entry in the configuration */
export async function installPlugin(parent: string, script: string, provider: object) {
  const binDir = await mkdtemp(join(parent, "plugin-"));
  const [config, log] = [join(binDir, "config.json"), join(binDir, "requests")];
  await writeFile(join(binDir, "plugin"), `#!/bin/sh\ncd "$(dirname "$0")"\ncat >> requests\n${script}\n`, {
    mode: 0o755,
  });
  const providers = [{ name: "plugin", apiVersion: protocol, defaultCacheDuration: "1h", ...provider }];
  await writeFile(
    config,
    JSON.stringify({ apiVersion: "kubelet.config.k8s.io/v1", kind: "CredentialProviderConfig", providers }),
  );
  const requests = async (): Promise<PluginRequest[]> => {
    const lines = (await readFile(log, "utf8").catch(() => "")).split("\n").filter((line) => line !== "");
    return lines.map((line) => JSON.parse(line) as PluginRequest);
  };
  return { config, binDir, requests };
}
