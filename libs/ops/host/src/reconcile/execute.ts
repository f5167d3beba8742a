// Carries out one action of a plan.
import { assertDefined, assertNever } from "@triarch/base";
import {
  localVirtualIpError,
  localWireGuardError,
  usesWireGuard,
  requireValidFlags,
  setStoreAside,
  writeStoreTag,
  type SharedFiles,
} from "@triarch/host-files";
import type { DesiredHost, HostAction } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { Machine } from "../machine/machine.ts";
import { adoptedSettings, settingsAfter } from "./apply-settings.ts";
import type { Credentials } from "./credentials.ts";
import type { Observation } from "./observer.ts";
import type { ProcessGroups } from "./process-groups.ts";

export interface Executor {
  readonly machine: Machine;
  readonly groups: ProcessGroups;
  readonly credentials: Credentials;
  readonly files: SharedFiles;
  readonly logger: Logger;
}

export async function execute(
  platform: Platform,
  executor: Executor,
  desired: DesiredHost,
  action: HostAction,
  { quorumUrl }: Observation,
): Promise<void> {
  const { machine, groups, credentials, files, logger } = executor;
  const { name } = desired;
  const { network } = machine;
  const fetchFile = network && ((digest: string) => network.fetchFile(digest));
  const storeFolder = (): string =>
    assertDefined(
      machine.topology.servers.find((server) => server.name === name),
      "only a server has a store",
    ).dataDir;
  switch (action.kind) {
    case "record":
      await machine.record(name, action.change);
      if (action.announcement !== undefined)
        logger[action.isWarning === true ? "warn" : "info"](
          { changed: Object.keys(action.change) },
          action.announcement,
        );
      return;
    case "issue-certificates":
      if (await credentials.issue()) logger.info({}, "renewed certificates");
      return groups.updateConfigs();
    case "run":
      return action.group === "port" ? machine.network?.openPort() : groups.run(name, action.group);
    case "stop":
      return action.group === "port" ? undefined : groups.stop(name, action.group);
    case "stop-pods":
      await network?.stopPods();
      return void groups.withoutPods.add(name);
    case "set-store-aside": {
      const directory = await setStoreAside(storeFolder(), machine.keptStoreSuffix, { platform });
      return logger.warn({ directory }, `the previous store is kept in ${directory}`);
    }
    case "tag-store":
      return writeStoreTag(storeFolder(), action.tag, { platform });
    case "add-learner":
    case "promote":
    case "remove-member":
    case "update-member": {
      const { changeMember } = await import("./store-members.ts");
      const url = assertDefined(quorumUrl, "members change only with a quorum");
      const { membership } = desired;
      const staysLearner = membership.kind === "joining" && membership.staysLearner === true;
      return changeMember(platform, machine.topology, url, action, desired.endpoint.peerUrl, { staysLearner });
    }
    case "apply-settings": {
      const hasWorker = machine.topology.workers.length > 0;
      const settings = await settingsAfter(desired, action.target, {
        files,
        fetchFile,
        validateFlags: (next) =>
          requireValidFlags(next, { previous: desired.settings.values, machine: { hasWorker }, platform }),
        validateVirtualIp: (next) => network?.validateVirtualIp(next) ?? Promise.reject(localVirtualIpError()),
        validateWireGuard: async (next) => {
          if (network === undefined && usesWireGuard(next)) throw localWireGuardError();
          await network?.validateWireGuard?.(next);
        },
      });
      await machine.record(name, { settings });
      if (settings.failure !== undefined)
        logger.error({ reason: settings.failure.reason }, `cannot apply the new settings: ${settings.failure.reason}`);
      if (settings.trial !== undefined)
        logger.info({ generation: settings.trial.generation }, "restarting components with new settings");
      return;
    }
    case "adopt-settings":
      await machine.record(name, { settings: await adoptedSettings(desired, action, { files, fetchFile }) });
      return logger.warn(
        { settings: action.names },
        `took the cluster's ${action.names.join(", ")}; remove other values from this server's flags and configuration file`,
      );
    case "restart":
      return machine.installation?.restart(action.version);
    case "confirm-join":
      return machine.network?.confirmJoin();
    default:
      return assertNever(action);
  }
}
