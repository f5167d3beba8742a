export type { ZoneSource } from "./cluster-zone.ts";
export { Forwarder } from "./forwarder.ts";
export { rcodes } from "./message.ts";
export type { Resolution } from "./message.ts";
export { resolveQuestion } from "./resolver.ts";
export type { ResolverOptions } from "./resolver.ts";
export { parseSearchDomains, SearchDomains } from "./search-domains.ts";
export { respond as respondToMessage, startDnsServer } from "./server.ts";
export type { DnsServer } from "./server.ts";
export { parseNameServers } from "./upstream.ts";
export type { NameServer } from "./upstream.ts";
export {
  ForwardingConfigError,
  parseForwardingConfig,
  serversFor,
  type ForwardingConfig,
} from "./forwarding-config.ts";
export type { CustomConfig } from "./custom/custom-config.ts";
export { parseCorefile, type Directive } from "./custom/corefile.ts";
export { loadCustomConfig } from "./load-custom-config.ts";
