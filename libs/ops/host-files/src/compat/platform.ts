// The released signatures, in which the platform is optional (ADR 22).
import {
  classWithDefaultPlatform,
  systemPlatform,
  withDefaultPlatform,
  withPositionalOption,
  withSeparateOptions,
  type OnPlatform,
} from "@triarch/platform";
import * as strict from "../internal.ts";
import type { DataDirectory, DirectoryOf } from "../specs/data-directory.ts";

export const busyHealthPorts = withDefaultPlatform(strict.busyHealthPorts);
export const certificateStates = withDefaultPlatform(strict.certificateStates);
export const defaultDataDir = withDefaultPlatform(strict.defaultDataDir);
export const defaultDoctorDataDir = withDefaultPlatform(strict.defaultDoctorDataDir);
export const defaultHostDataDir = withDefaultPlatform(strict.defaultHostDataDir);
export const ensureCredentials = withSeparateOptions(strict.ensureCredentials);
export const etcdTls = withDefaultPlatform(strict.etcdTls);
export const hasNeverStarted = withDefaultPlatform(strict.hasNeverStarted);
export const inspectDataDirectory = withDefaultPlatform(strict.inspectDataDirectory);
export const isFree = withPositionalOption(strict.isFree, "host");
export const isListening = withDefaultPlatform(strict.isListening);
export const newClusterSpec = withDefaultPlatform(strict.newClusterSpec);
export const newSecretsKey = withDefaultPlatform(strict.newSecretsKey);
export const observeStore = withDefaultPlatform(strict.observeStore);
export const processesOf = withDefaultPlatform(strict.processesOf);
export const readClusterSpec = withDefaultPlatform(strict.readClusterSpec);
export const readHostSpec = withDefaultPlatform(strict.readHostSpec);
export const readKeyring = withDefaultPlatform(strict.readKeyring);
export const readTls = withPositionalOption(strict.readTls, "ca");
export const readTrust = withDefaultPlatform(strict.readTrust);
export const removeCredentialsOf = withDefaultPlatform(strict.removeCredentialsOf);
export const requireClusterSpec = withDefaultPlatform(strict.requireClusterSpec);
export const requireFiles = withDefaultPlatform(strict.requireFiles);
export const requireFreePorts = withDefaultPlatform(strict.requireFreePorts);
export const requireKeyPair = withDefaultPlatform(strict.requireKeyPair);
export const setStoreAside = withDefaultPlatform(strict.setStoreAside);
export const writeClusterSpec = withDefaultPlatform(strict.writeClusterSpec);
export const writeHostSpec = withDefaultPlatform(strict.writeHostSpec);
export const writeIfChanged = withDefaultPlatform(strict.writeIfChanged);
export const writeKeyring = withDefaultPlatform(strict.writeKeyring);
export const writeKubeconfigs = withDefaultPlatform(strict.writeKubeconfigs);
export const writeStoreTag = withDefaultPlatform(strict.writeStoreTag);

export function requireDataDirectory<Kind extends DataDirectory["kind"]>(
  dataDir: string,
  kinds: readonly Kind[],
  { platform = systemPlatform }: OnPlatform = {},
): Promise<DirectoryOf<Kind>> {
  return strict.requireDataDirectory(dataDir, kinds, { platform });
}

export const SharedFiles = classWithDefaultPlatform(strict.SharedFiles);
export type SharedFiles = strict.SharedFiles;
