// Servers and components on private ports, behind a front that opens the test's port when all are ready.
import { startApiServer } from "@triarch/apiserver";
import { assertDefined } from "@triarch/base";
import type { ServerOptions } from "@triarch/kube-apiserver";
import { prepareComponents } from "./components.ts";
import type { ControlPlane, ControlPlaneOptions } from "./control-plane.ts";
import { FaultInjector } from "./faults/fault-injector.ts";
import { ServerGroup } from "./faults/server-group.ts";
import { startFront } from "./front.ts";
import { loopback, reservePorts } from "./port-block.ts";

interface Servers {
  readonly ports: readonly number[];
  /** The port of the server that gets the test's next connection. */
  readonly target: () => Promise<number>;
}

export async function startTestCluster(server: ServerOptions, options: ControlPlaneOptions): Promise<ControlPlane> {
  const { source, controllers, faults, onFault, signal } = options;
  const { promise: failed, resolve: onFailure } = Promise.withResolvers<Error>();
  await using resources = new AsyncDisposableStack();
  const ports = resources.use(await reservePorts());
  const components = controllers && (await prepareComponents(server, ports.kubelets.slice(0, controllers.nodes)));
  const overrides = components?.serverOptions ?? {};

  const startOne = async (): Promise<Servers> => {
    const listen = [{ host: loopback, port: 0 }];
    const apiServer = await startApiServer({ ...server, ...overrides, listen, test: {} }, signal);
    resources.defer(() => apiServer.close());
    void apiServer.failed.then(onFailure);
    const { port } = assertDefined(apiServer.addresses[0], "a server has an address");
    return { ports: [port], target: async () => port };
  };
  const startThree = async (injector: FaultInjector): Promise<Servers> => {
    const { dataDir } = server;
    const faultOf = injector.faultOf.bind(injector);
    const group = resources.use(new ServerGroup({ source, overrides, dataDir, ports, faultOf, onFailure }));
    resources.use(injector).attach(group);
    await group.start(signal);
    return { ports: ports.api, target: () => group.leaderPort() };
  };

  const servers = await (faults === undefined ? startOne() : startThree(new FaultInjector(faults, onFault, onFailure)));
  await components?.start(servers.ports, resources, { signal, onFailure });
  const front = resources.use(await startFront(assertDefined(server.listen[0], "it has an address"), servers.target));
  const owned = resources.move();
  return { port: front.port, failed, close: () => owned.disposeAsync() };
}
