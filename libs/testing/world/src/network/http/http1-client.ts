// Node's HTTP/1.1 client and agents on simulated sockets. An agent never uses a proxy.
import * as http from "node:http";
import * as https from "node:https";
import { assert } from "@triarch/base";
import type { Network } from "@triarch/platform";
import type { Host } from "../host.ts";
import { connectTcp, type ConnectOptions } from "../tcp/socket.ts";
import { connectTls, type TlsConnectOptions } from "../tls/client.ts";
import { releaseParserAfterEnd } from "./native-state.ts";

/** The options of Node's global agents. */
const defaultAgentOptions = { keepAlive: true, scheduling: "lifo", timeout: 5_000 } as const;

export function http1Client(host: Host): Pick<Network, "request" | "createHttpAgent" | "createHttpsAgent"> {
  const ownAgents = new WeakSet<http.Agent>();
  const defaultAgents: { http?: http.Agent; https?: http.Agent } = {};

  const createHttpAgent = (options: http.AgentOptions): http.Agent => {
    const agent = new http.Agent({ ...options, proxyEnv: undefined });
    ownAgents.add(agent);
    return Object.assign(agent, { createConnection: (target: ConnectOptions) => connectTcp(host, target) });
  };
  const createHttpsAgent = (options: https.AgentOptions): https.Agent => {
    const agent = new https.Agent({ ...options, proxyEnv: undefined });
    ownAgents.add(agent);
    return Object.assign(agent, {
      createConnection: (target: TlsConnectOptions) =>
        Object.assign(connectTls(host, target), identityCheckMark(target)),
    });
  };
  const agentFor = (scheme: "http" | "https", { agent, createConnection }: https.RequestOptions) => {
    const create = scheme === "https" ? createHttpsAgent : createHttpAgent;
    if (agent === false) return create({});
    if (agent === undefined)
      return createConnection ? undefined : (defaultAgents[scheme] ??= create(defaultAgentOptions));
    assert(agent !== true && ownAgents.has(agent), "the agent was created by this task's network");
    return agent;
  };

  return {
    createHttpAgent,
    createHttpsAgent,
    request(url, options, onResponse) {
      const scheme = new URL(url).protocol === "https:" ? "https" : "http";
      const agent = agentFor(scheme, options);
      const request = (scheme === "https" ? https : http).request(url, { ...options, agent }, onResponse);
      releaseParserAfterEnd(host.task, request);
      return request;
    },
  };
}

/** Node marks a request that has its own `checkServerIdentity`, and does not keep a socket with that mark alive. */
function identityCheckMark(target: TlsConnectOptions): object {
  const mark = Object.getOwnPropertySymbols(target).find(({ description = "" }) =>
    /checkServerIdentity/i.test(description),
  );
  return mark === undefined ? {} : { [mark]: true };
}
