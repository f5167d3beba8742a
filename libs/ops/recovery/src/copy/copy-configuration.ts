// The settings and keys of a copy. Pure.
import { authorityNames, settingList, settingNames, type Keyring, type Settings } from "@triarch/host-plan";
import { settingsInCopy } from "./classification.ts";

export function settingsOfCopy(original: Settings): {
  readonly settings: Settings;
  readonly leftOut: readonly string[];
} {
  const given = settingNames.filter((name) => name in original);
  const copied = given.filter((name) => settingsInCopy[name] === "copied");
  return {
    settings: Object.fromEntries(copied.map((name) => [name, original[name]])),
    leftOut: given
      .filter((name) => !copied.includes(name))
      .map((name) => `the setting ${name} (${settingList(original, name).join(", ")})`),
  };
}

/** Without the recovery key, which opens the original's later backups, and without the keys that a rotation is about to use. */
export function keyringOfCopy(keyring: Keyring): Keyring {
  const { serviceAccount, secrets } = keyring;
  const authorities = { ...keyring.authorities };
  for (const name of authorityNames) {
    const authority = authorities[name];
    if (authority?.next !== undefined)
      authorities[name] = { ...authority, next: undefined, successions: authority.successions.slice(0, -1) };
  }
  return {
    ...keyring,
    recovery: undefined,
    rotation: undefined,
    authorities,
    serviceAccount: serviceAccount && { ...serviceAccount, nextPem: undefined },
    secrets: { ...secrets, next: undefined },
  };
}
