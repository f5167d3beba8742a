// undici's `buildConnector`, on the simulated network.
import { isIP, type Socket } from "node:net";
import type { DispatcherOptions } from "@triarch/platform";
import { errors, type buildConnector } from "undici";
import type { Host } from "../host.ts";
import { connectTcp } from "../tcp/socket.ts";
import { connectTls, type TlsConnectOptions } from "../tls/client.ts";

/** undici's defaults. */
const connectTimeoutMsDefault = 10_000;
const tcpKeepAlive = { keepAlive: true, keepAliveInitialDelay: 60_000 };

/** A `connect` function of the caller is used as it is, so it must connect through the task's network. */
export function connectorOf(host: Host, options: DispatcherOptions): buildConnector.connector {
  const { connect = {}, connectTimeout = connectTimeoutMsDefault, socketPath } = options;
  if (typeof connect === "function") return connect;
  const { timeout: timeoutMs = connectTimeout, ...given } = connect as TlsConnectOptions;
  return ({ protocol, hostname, port, servername }, callback) => {
    const isSecure = protocol === "https:";
    const target = {
      ...tcpKeepAlive,
      path: socketPath,
      ...given,
      host: hostname,
      port: port || (isSecure ? 443 : 80),
      servername: servername || given.servername || (isIP(hostname) === 0 ? hostname : undefined),
      ALPNProtocols: ["http/1.1"],
    };
    const socket = isSecure ? connectTls(host, target) : connectTcp(host, target);
    const message = `Connect Timeout Error (attempted address: ${hostname}:${target.port}, timeout: ${timeoutMs}ms)`;
    const onTimeout = (): void => void socket.destroy(new errors.ConnectTimeoutError(message));
    const timer = timeoutMs > 0 ? host.task.after(timeoutMs, onTimeout) : undefined;
    const onError = (error: Error): void => {
      timer?.cancel();
      callback(error, null);
    };
    socket.once("error", onError).once(isSecure ? "secureConnect" : "connect", () => {
      timer?.cancel();
      callback(null, socket.off("error", onError) as unknown as Socket);
    });
  };
}
