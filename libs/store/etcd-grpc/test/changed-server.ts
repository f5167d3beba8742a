import type { EtcdServer } from "@triarch/etcd-server";

/** Returns the server with some methods replaced, also in the views that `as` returns. */
export function changed(server: EtcdServer, methods: Partial<EtcdServer>): EtcdServer {
  return new Proxy(server, {
    get: (target, name) => {
      if (name === "as") {
        return (credentials: Parameters<EtcdServer["as"]>[0]) => changed(target.as(credentials), methods);
      }
      if (name in methods) return Reflect.get(methods, name) as unknown;
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === "function" ? (value.bind(target) as unknown) : value;
    },
  });
}
