// The keys of a server's configuration file, and the form of each value.
import * as z from "zod/mini";
import {
  parsePortRange,
  sectionKeys,
  settingDefaults,
  settingTable,
  type ConfigSection,
  type SectionRows,
  type Setting,
} from "@triarch/apimachinery";
import { parseDurationMs } from "@triarch/base";

const text = z.string().check(z.minLength(1, "must not be empty"));
const optionalText = z.optional(text);
const countRemedy = "must be a whole number above 0";
const optionalCount = z.optional(z.int(countRemedy).check(z.positive(countRemedy)));
const optionalFlag = z.optional(z.boolean());

/** One string stands for a list of one. */
const list = z.pipe(
  z.union([z.string(), z.array(z.string())], "must be a string or a list of strings"),
  z.transform((given) => [given].flat()),
);
const filledList = list.check(z.minLength(1, "must not be empty"));

/** As `etcdctl member list` shows it. */
const idRemedy = "must be an id in hexadecimal, in quotes";
const optionalId = z.optional(
  z.pipe(
    z.string(idRemedy).check(z.regex(/^[0-9a-f]{1,16}$/, idRemedy)),
    z.transform((digits) => BigInt(`0x${digits}`)),
  ),
);

const cacheTtlMs = z.optional(
  z.pipe(
    z.pipe(
      text,
      z.transform((given) => (given === "0" ? 0 : parseDurationMs(given))),
    ),
    z.number("must be a duration such as 30s or 5m"),
  ),
);

const keyPair = { certFile: text, keyFile: text };

type SchemaOf<Row> = Row extends { readonly choices: readonly (infer Choice extends string)[] }
  ? z.ZodMiniOptional<z.ZodMiniType<Choice>>
  : Row extends { readonly type: "duration" }
    ? typeof cacheTtlMs
    : Row extends { readonly type: "plugins" | "strings" }
      ? z.ZodMiniOptional<typeof list>
      : typeof optionalText;

function schemaOf({ type, choices }: Setting): z.ZodMiniType {
  if (choices !== undefined) return z.optional(z.enum(choices));
  if (type === "duration") return cacheTtlMs;
  return type === "plugins" || type === "strings" ? z.optional(list) : optionalText;
}

/** The keys that the table of settings puts into a section. All are optional. */
function keysOf<Section extends ConfigSection>(section: Section) {
  return Object.fromEntries(sectionKeys(section).map(([key, name]) => [key, schemaOf(settingTable[name])])) as {
    readonly [Key in keyof SectionRows<Section>]: SchemaOf<SectionRows<Section>[Key]>;
  };
}

const oidc = z.strictObject({
  ...keysOf("oidc"),
  issuerUrl: text.check(z.refine((url) => URL.parse(url)?.protocol === "https:", "must be an https URL")),
  clientId: text,
  requiredClaims: z._default(z.record(z.string(), z.string()), {}),
  signingAlgorithms: z.optional(
    filledList.check(
      z.refine(
        (names) => names.every((name) => /^[REP]S(256|384|512)$/.test(name)),
        "must be RS, ES or PS followed by 256, 384 or 512",
      ),
    ),
  ),
});

/** As in etcd's flags, a retention or a duration may be a bare number. */
const scalar = z.pipe(
  z.union([z.string(), z.number()], {
    error: ({ input }) => (input === undefined ? "is missing; add it" : "must be a string"),
  }),
  z.transform(String),
);

export const storeSection = z.strictObject({
  quotaBytes: optionalCount,
  ballastBytes: optionalCount,
  autoCompactionMode: z.optional(scalar),
  autoCompactionRetention: z.optional(scalar),
  hashCheckInterval: z.optional(scalar),
  authToken: z.optional(scalar),
  authTokenTtl: z.optional(scalar),
  snapshots: z.optional(
    z.strictObject({
      every: scalar,
      directory: scalar,
      keep: optionalCount,
      keepAge: z.optional(scalar),
      keyFile: z.optional(scalar),
      recipient: z.optional(scalar),
      compress: optionalFlag,
      continuous: optionalFlag,
    }),
  ),
  installation: z.optional(
    z.strictObject({
      clusterId: scalar.check(z.refine((id) => /^[\da-f]{6}$/.test(id), "must be six hexadecimal digits")),
      kind: scalar,
      directory: scalar,
      bundleFile: scalar,
    }),
  ),
});

export const serverConfig = z.strictObject({
  name: text,
  dataDir: text,
  clusterToken: text,
  initialCluster: z.record(z.string(), z.strictObject({ peerUrl: text, clientUrl: optionalText, id: optionalId })),
  clusterId: optionalId,
  join: z._default(z.enum(["new", "existing"]), "new"),
  api: z.strictObject({
    listen: filledList,
    advertise: optionalText,
    ...keyPair,
    clientCaFile: text,
    tokenFile: optionalText,
  }),
  serviceAccounts: z.optional(
    z.strictObject({ keyFile: text, verificationKeyFiles: z.optional(filledList), issuer: optionalText }),
  ),
  oidc: z.optional(oidc),
  authentication: z.optional(
    z.strictObject({
      ...keysOf("authentication"),
      anonymous: z.optional(z.boolean()),
      componentsSinceMs: z.optional(z.number()),
    }),
  ),
  authorization: z.optional(z.strictObject(keysOf("authorization"))),
  admission: z.optional(z.strictObject(keysOf("admission"))),
  encryption: z.optional(z.strictObject({ configFile: optionalText, keysFile: optionalText })),
  kubeletClient: z.optional(z.strictObject({ ...keyPair, caFile: optionalText })),
  frontProxy: z.optional(z.strictObject({ ...keyPair, caFile: text })),
  etcd: z.optional(z.strictObject({ listen: text, ...keyPair, clientCaFile: text })),
  peer: z.strictObject({ listen: text, ...keyPair, caFile: text, urlsFile: optionalText }),
  serviceCidr: z._default(text, settingDefaults.serviceCidr.join()),
  nodePorts: z.optional(
    z.strictObject({
      range: text.check(
        z.refine((range) => parsePortRange(range) !== undefined, "must be a range of ports, such as 30000-32767"),
      ),
      reserved: z.optional(z.array(z.int())),
    }),
  ),
  defaultTolerationSeconds: optionalCount,
  flowControl: z.optional(z.strictObject({ seatsTotal: optionalCount })),
  audit: z.optional(
    z.strictObject({ policyFile: text, logFile: text, maxSizeMegabytes: optionalCount, maxBackups: optionalCount }),
  ),
  manifestsDir: optionalText,
  ingress: z.optional(
    z.strictObject({
      controller: z.enum(["traefik", "none", "unmanaged"]),
      args: z._default(z.array(text), []),
      image: optionalText,
    }),
  ),
  store: z.optional(storeSection),
});

export type ServerConfig = z.output<typeof serverConfig>;
