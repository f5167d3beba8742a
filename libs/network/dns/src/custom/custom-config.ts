// k3s's ConfigMap coredns-custom. A key `*.override` has directives of the main server, and a key `*.server` has server
// blocks for other zones. Pure.
import { parseServer, serversTriedMax, type Cluster } from "../forwarding-config.ts";
import type { CustomResolver } from "../resolver.ts";
import { invalid, parseCorefile, type Directive } from "./corefile.ts";
import { customResolver, type Forward, type ServerBlock } from "./custom-resolver.ts";
import { parseHosts } from "./hosts.ts";
import { MountedFiles, Patterns, validName, zonesOf, type ParseContext } from "./plugin.ts";
import { parseRewrite } from "./rewrite.ts";
import { parseTemplate } from "./template.ts";
import { parseFile } from "./zone-file.ts";

export interface CustomConfig {
  readonly resolve: CustomResolver;
  /** A message, with the remedy, for each line or key that has no effect. */
  readonly ignored: readonly string[];
}

const supported = ["rewrite", "template", "hosts", "file", "forward"];
/** Without options, they request what this server does anyway. */
const implied = ["cache", "errors", "loadbalance", "loop", "reload"];
/** Of one server block, whose directives a query passes in turn. */
const directivesMax = 1_024;
const ignoredMax = 20;

/** @throws ForwardingConfigError naming the key, the line and the remedy */
export function parseCustomConfig(data: Readonly<Record<string, string>>, cluster: Cluster): CustomConfig {
  const ignored: string[] = [];
  const ignore = ({ location, name }: Directive): void => {
    ignored.push(
      `${location}: ${name.slice(0, 100)} is not supported, and is ignored; remove it, or install CoreDNS at the cluster's DNS address`,
    );
  };
  const context = { files: new MountedFiles(data), patterns: new Patterns(), ignore };
  const keys = Object.keys(data).sort();
  const directivesIn = (suffix: string): readonly Directive[] =>
    keys.filter((key) => key.endsWith(suffix)).flatMap((key) => parseCorefile(key, data[key] ?? ""));
  const [overrides, blocks] = [directivesIn(".override"), directivesIn(".server")];
  const main = serverBlock(overrides, { ...context, zones: [""] }, cluster);
  const byZone = new Map<string, ServerBlock>();
  for (const block of blocks) {
    const zones = zonesOfBlock(block);
    const server = serverBlock(block.block, { ...context, zones }, cluster);
    for (const zone of zones) {
      if (byZone.has(zone)) throw invalid(block, `${zone} has two server blocks; merge them`);
      byZone.set(zone, server);
    }
  }
  const files = new Set(
    [...overrides, ...blocks.flatMap(({ block }) => block)].map(({ args }) => args[0]?.split("/").at(-1)),
  );
  for (const key of keys) {
    if (!/\.(override|server)$/.test(key) && !files.has(key))
      ignored.push(`the key ${key} is ignored; give it a name that ends in .override or .server`);
  }
  return { resolve: customResolver(main, byZone), ignored: ignored.slice(0, ignoredMax) };
}

function zonesOfBlock(block: Directive): readonly string[] {
  if (block.block.length === 0 || supported.includes(block.name))
    throw invalid(block, "write ZONE { DIRECTIVES }, or give the key a name that ends in .override");
  const addresses = [block.name, ...block.args].flatMap((word) => word.split(",")).filter(Boolean);
  return addresses.map((address) => {
    const zone = address.replace(/^dns:\/\//, "").replace(/:53$/, "");
    if (zone.includes(":")) throw invalid(block, "only plain DNS on port 53 is served; write ZONE or ZONE:53");
    if (zone === "." || zone === "")
      throw invalid(block, "the main server has the root zone; put its directives into a key that ends in .override");
    return validName(block, zone);
  });
}

/** As in CoreDNS, the kinds of directives have a fixed order, whatever their order in the text. */
function serverBlock(directives: readonly Directive[], context: ParseContext, cluster: Cluster): ServerBlock {
  const excess = directives[directivesMax];
  if (excess !== undefined)
    throw invalid(excess, `a server may have ${directivesMax} directives; use hosts or a zone file`);
  for (const directive of directives) {
    if (implied.includes(directive.name)) directive.block.forEach(context.ignore);
    else if (!supported.includes(directive.name)) context.ignore(directive);
  }
  const named = (name: string): readonly Directive[] => directives.filter((directive) => directive.name === name);
  return {
    rewrites: named("rewrite").flatMap((directive) => parseRewrite(directive, context) ?? []),
    responders: [
      ...named("template").map((directive) => parseTemplate(directive, context)),
      ...named("hosts").map((directive) => parseHosts(directive, context)),
      ...named("file").flatMap((directive) => parseFile(directive, context)),
    ],
    forwards: named("forward").map((directive) => parseForward(directive, context, cluster)),
  };
}

function parseForward(directive: Directive, { ignore }: ParseContext, cluster: Cluster): Forward {
  const [zone = "", ...targets] = directive.args;
  if (targets.length === 0) throw invalid(directive, "write forward ZONE IP...");
  const except: string[] = [];
  for (const line of directive.block) {
    if (line.name === "except") except.push(...zonesOf(line, line.args));
    else ignore(line);
  }
  const scope = { zone: validName(directive, zone), except };
  if (targets.join() === "/etc/resolv.conf") return scope;
  const servers = targets.map((target) => {
    const server = parseServer(target.replace(/^dns:\/\//, ""));
    if (server !== undefined) return server;
    throw invalid(
      directive,
      `cannot forward to ${target.slice(0, 100)}; write IP or IP:PORT without TLS, or only /etc/resolv.conf`,
    );
  });
  if (servers.length > serversTriedMax) ignore({ ...directive, name: `a server after the first ${serversTriedMax}` });
  // A block forwards to the cluster's own DNS address to reach the main server.
  const others = servers.filter(({ host }) => !cluster.serverIps.includes(host));
  return others.length === 0 ? scope : { ...scope, servers: others };
}
