export { outboundAgent, trustedCertificates } from "./agent.ts";
export type { OutboundOptions } from "./agent.ts";
export { ProxySettingError } from "./proxy-settings.ts";
export { outboundRequest } from "./request.ts";
export type { OutboundRequest } from "./request.ts";
export { knock } from "./knock.ts";
