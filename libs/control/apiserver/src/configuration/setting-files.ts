// Validates the content of a configuration file that is not on disk yet. The files that it refers to are not read.
import { decodeText } from "@triarch/base";
import { parseYaml, validate } from "@triarch/config-file";
import { parsePolicyFile } from "../audit/policy-file.ts";
import { admissionFile } from "./admission-file.ts";
import { fileSchema } from "./authentication-file.ts";
import { authorizationFile } from "./authorization-file.ts";

/** @param flag the name of Kubernetes' flag for the file. A webhook's kubeconfig is only parsed. @throws ConfigFileError */
export function validateSettingFile(flag: string, content: Uint8Array): void {
  if (flag === "audit-policy-file") parsePolicyFile(decodeText(content), flag);
  else if (flag === "authentication-config") validate(fileSchema(""), parseYaml(content, flag), flag);
  else if (flag === "authorization-config") validate(authorizationFile, parseYaml(content, flag), flag);
  else if (flag === "admission-control-config-file") validate(admissionFile, parseYaml(content, flag), flag);
  else parseYaml(content, flag, { allowDuplicateKeys: true, keepNulls: true });
}
