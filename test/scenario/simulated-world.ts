// The world of simulated computers. The scenario runs as a program on their gateway, which also has the bucket and the provider.
import type { IncomingMessage } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { generateAgeKey } from "@triarch/backups";
import { assert, messageOf } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { World } from "@triarch/scenario";
import { Bucket, Computer, Lan, seedCrypto, serveBucket, Simulation, type Program } from "@triarch/world";
import { portsServing } from "../hosts/port-access.ts";
import { addresses, bucketPort, gateway, providerListener, providerPort, request, virtualIp } from "./gateway.ts";
import { SimulatedMachine } from "./simulated-machine.ts";

const providersDir = "/opt/providers";
const credentialsFile = "/opt/credentials";
/** An election then takes 2 to 3 s, so the shortest accident still causes one. */
const tickScales = { real: 1, slow: 4 };

// This loads age's libraries. They draw random bytes as they load, which would shift only the first world's keys.
await generateAgeKey();

export class SimulatedWorld {
  readonly simulation: Simulation;
  readonly machines: SimulatedMachine[] = [];
  readonly bucket = new Bucket();
  readonly #seed: number;
  readonly #lan: Lan;
  readonly #outcome = Promise.withResolvers<void>();

  constructor(seed: number) {
    this.#seed = seed;
    this.simulation = new Simulation(seed);
    this.#lan = new Lan(this.simulation);
  }

  /** @throws the error of `use`, or one that a program has not caught */
  async run(use: (world: World) => Promise<void>): Promise<void> {
    using _seeded = seedCrypto(this.#seed);
    const computer = this.#addComputer("gateway", gateway);
    const main = (platform: Platform): Promise<void> =>
      use(this.#worldOn(platform, computer.home)).then(this.#outcome.resolve, this.#outcome.reject);
    computer.programs.set("scenario", { main });
    const ignore = (): void => undefined;
    computer.start({ file: "scenario", args: [], env: {}, stdout: ignore, stderr: ignore, onExit: ignore });
    await this.simulation.run(this.#outcome.promise);
  }

  #addComputer(name: string, address: string): Computer {
    const onCrash = (program: string, cause: unknown): void =>
      this.#outcome.reject(new Error(`${program} has crashed on ${name}`, { cause }));
    return new Computer({ simulation: this.simulation, stack: this.#lan.attach(address), name, onCrash });
  }

  #worldOn(platform: Platform, home: string): World {
    const unused = addresses();
    const bucket = serveBucket(platform, this.bucket).listen(bucketPort, gateway);
    return {
      clock: platform.clock,
      timers: platform.timers,
      home,
      virtualIp,
      providersDir,
      bucket: {
        url: "s3://backups/prod",
        flags: [`--s3-endpoint=http://${gateway}:${bucketPort}`, `--s3-credentials-file=${credentialsFile}`],
        interrupt() {
          bucket.close().closeAllConnections();
          return async () => void bucket.listen(bucketPort, gateway);
        },
      },
      request: (options) => request(platform, options),
      portsServing: (address, credentials, ports) => portsServing(address, credentials, ports, platform),
      serveProvider: (respond) =>
        platform.network.createHttpServer({}, providerListener(respond)).listen(providerPort, gateway),
      addMachine: async (name, version, pace) => {
        const { value: address } = unused.next();
        assert(address !== undefined, "the subnet has an unused address");
        const computer = this.#addComputer(name, address);
        computer.tickScale = tickScales[pace];
        computer.fileSystem.writeText(
          credentialsFile,
          "[default]\naws_access_key_id = id\naws_secret_access_key = secret\n",
        );
        for (const verb of ["create", "delete", "list"])
          computer.programs.set(join(providersDir, "cloud", verb), providerProgram(verb));
        const machine = new SimulatedMachine(computer, platform);
        this.machines.push(machine);
        await machine.install(version);
        return machine;
      },
    };
  }
}

/** It calls the gateway, so that a server that is cut off cannot reach the provider. */
function providerProgram(verb: string): Program {
  return {
    async main(platform) {
      const { env, stdin, stdout, stderr } = platform.process;
      const url = `http://${gateway}:${providerPort}/${verb}/${env["CLUSTER_ID"]}/${env["MACHINE_NAME"] ?? ""}`;
      const input = await text(stdin);
      try {
        const response = await new Promise<IncomingMessage>((resolve, reject) => {
          platform.network.request(url, { method: "POST", agent: false }, resolve).on("error", reject).end(input);
        });
        const output = await text(response);
        if (response.statusCode !== 200) throw new Error(output);
        stdout.write(output);
      } catch (error) {
        stderr.write(messageOf(error));
        platform.process.exitCode = 1;
      }
    },
  };
}
