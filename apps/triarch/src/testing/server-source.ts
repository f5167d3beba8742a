// A server's options as plain data, which can be sent to another process.
import { KubeFlags, type ServerOptions, readServerFlags } from "@triarch/kube-apiserver";
import { systemPlatform } from "@triarch/platform";

/** Flags are read again by each server, because an audit policy becomes a function. */
export type ServerSource =
  | { readonly kind: "flags"; readonly args: readonly string[]; readonly dataDir: string }
  | { readonly kind: "options"; readonly options: ServerOptions };

export async function optionsOf(source: ServerSource): Promise<ServerOptions> {
  if (source.kind === "options") return source.options;
  return readServerFlags(systemPlatform, new KubeFlags(source.args), source.dataDir);
}
