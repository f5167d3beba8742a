// The requests of the supervisor's port, from the body's bytes to the decision.
import { Readable } from "node:stream";
import { requireFreeIdentity } from "@triarch/cluster-api";
import { parseCredentials, parseCsrs, parseJoinRequest } from "@triarch/host";
import { parseCsr } from "@triarch/pki";
import { HttpFailure, LeasedFaults, readJson } from "@triarch/supervisor";
import { silentLogger } from "@triarch/telemetry";
import type { FuzzTarget } from "../target.ts";

const inputBytesMax = 64 * 1024;
const bodyOf = (input: Uint8Array) => readJson(Readable.from([input]), inputBytesMax);
const isRejection = (error: unknown) => error instanceof HttpFailure && error.statusCode < 500;
const dictionary = ["null", "[]", "{}", "1e999", "-1", '"', ",", "*.", "::ffff:", "::", ".svc", "%eth0", "\\u0000"];
const join = { name: "a1", secret: "s".repeat(32), token: "t", role: "agent", address: "192.0.2.21", csrs: ["c"] };
const servers = [{ name: "s1", role: "server", address: "192.0.2.11", apiNames: ["*.k8s.test"] }] as const;
/** From `createCsr`, for a1 at 192.0.2.21. A new key in each run would give the same seed other inputs. */
const csrPem = `-----BEGIN CERTIFICATE REQUEST-----
MIHvMIGVAgEAMA0xCzAJBgNVBAMMAmExMFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcD
QgAEwVWGB/IMbnT/UdJeEAmEpdSKKaswfgGnyWP8ZsJRps++FHsK6r4mhTGHlFLm
fXHi++cn9NzrqSz/2mXBKnRuyaAmMCQGCSqGSIb3DQEJDjEXMBUwEwYDVR0RBAww
CoICYTGHBMAAAhUwCgYIKoZIzj0EAwIDSQAwRgIhAN7d2UE3/yICfwbEt7uCLaOf
6jL1kk5RV2XABpxjuGWRAiEAm/Di54RO7mF+HmErIpHhIhF4xwdrOK0eI++m3V3G
9ZY=
-----END CERTIFICATE REQUEST-----`;

export const targets: readonly FuzzTarget[] = [
  {
    name: "supervisor join",
    seeds: [join, { ...join, role: "server", address: "2001:db8::2", apiNames: ["*.api.test", "192.0.2.9"] }].map(
      (body) => JSON.stringify(body),
    ),
    dictionary,
    inputBytesMax,
    run: async (input) => {
      const body = await bodyOf(input);
      parseCredentials(body);
      requireFreeIdentity(parseJoinRequest(body), {}, servers);
      parseCsrs(body, 1);
    },
    isRejection,
  },
  {
    name: "supervisor faults",
    seeds: [
      { action: "describe" },
      { action: "inject", process: "m1", fault: { kind: "hang" } },
      {
        action: "inject",
        process: "m1",
        fault: { kind: "drop-packets", remotePorts: [1], listenPort: 2, probability: 1 },
      },
    ].map((body) => JSON.stringify(body)),
    dictionary: [...dictionary, '"renew"', '"heal"', '"id":'],
    inputBytesMax,
    run: async (input) => {
      const faults = new LeasedFaults({
        describe: async () => ({}),
        inject: async () => ({ atMs: 0, heal: async () => {} }),
        logger: silentLogger,
        timers: { after: () => ({ cancel: () => {} }) },
      });
      await faults.handle(await bodyOf(input));
    },
    isRejection,
  },
  {
    name: "supervisor CSR",
    seeds: [Buffer.from(csrPem.replaceAll(/-----.*-----/g, ""), "base64")],
    inputBytesMax: 6_000,
    run: (input) => {
      const encoded = Buffer.from(input).toString("base64");
      return parseCsr(`-----BEGIN CERTIFICATE REQUEST-----\n${encoded}\n-----END CERTIFICATE REQUEST-----\n`);
    },
    // The join service responds with 400 to whatever the X.509 library throws, so this target checks only cost.
    isRejection: (error) => error instanceof Error,
  },
];
