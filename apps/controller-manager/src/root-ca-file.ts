// Follows --root-ca-file, so that pods receive a new CA without a restart of the controller manager.
import { splitCertificates, watchFiles } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import type { ControllerOptions } from "./controller.ts";

/** The options, with a `rootCa` that stays current. A file without a certificate leaves the previous content in use. */
export async function withRootCa(
  platform: Platform,
  options: Omit<ControllerOptions, "rootCa">,
  file: string | undefined,
): Promise<ControllerOptions> {
  if (file === undefined) return { ...options, rootCa: undefined };
  const listeners: (() => void)[] = [];
  const live = {
    ...options,
    rootCa: await platform.files.readFile(file, "utf8"),
    onRootCaChange: (listener: () => void) => void listeners.push(listener),
  };
  watchFiles(
    [file],
    {
      onChange: ([content]) => {
        const pem = String(content);
        if (pem === live.rootCa || splitCertificates(pem).length === 0) return;
        live.rootCa = pem;
        for (const listener of listeners) listener();
      },
    },
    { platform },
  );
  return live;
}
