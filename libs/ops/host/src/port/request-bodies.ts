// The bodies of the port's occasional requests. Unknown fields are ignored, because the caller may be of a later version.
// A route that hosts call at rest must not load this file, or zod would stay in the memory of every supervisor.
import type { IncomingMessage } from "node:http";
import { isIP } from "node:net";
import { isAbsolute } from "node:path";
import * as z from "zod/mini";
import { isPort } from "@triarch/apimachinery";
import { HttpFailure, readJson } from "@triarch/supervisor";

const probesMax = 256;

const probe = z.object({
  kind: z.enum(["connect", "download"]),
  host: z.string().check(z.refine((host) => isIP(host) !== 0 && !host.includes("%"))),
  port: z.custom<number>(isPort),
});

export const readSigningRequest = reader({ csrPem: z.string() }, "csrPem must be a certificate signing request");

export const readSnapshotsRequest = reader(
  { directory: z.optional(z.string().check(z.refine(isAbsolute))) },
  "the directory must be an absolute path",
);

export const readFilesRequest = reader(
  { digest: z._default(z.string(), ""), content: z.optional(z.string()) },
  "the digest and the content must be strings",
);

export const readProbesRequest = reader(
  { probes: z.array(probe).check(z.maxLength(probesMax)) },
  `probes must be a list of at most ${probesMax} kinds, IP addresses and ports`,
);

/** @returns a function that throws HttpFailure 400 with `rejection` if the body does not match */
function reader<Shape extends z.core.$ZodShape>(shape: Shape, rejection: string) {
  const schema = z.object(shape);
  return async (request: IncomingMessage, bodyBytesMax: number): Promise<z.output<typeof schema>> => {
    const result = schema.safeParse(await readJson(request, bodyBytesMax));
    if (!result.success) throw new HttpFailure(400, rejection);
    return result.data;
  };
}
