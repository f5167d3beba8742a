import { hasCommand, type SystemPackage } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";

function providing(command: string, name: string, purpose: string): SystemPackage {
  return { name, purpose, present: () => hasCommand(command, { platform }) };
}

/** The Debian packages that only long tests need. */
export const longPackages: readonly SystemPackage[] = [
  providing("qemu-system-x86_64", "qemu-system-x86", "virtual machines"),
  {
    ...providing("qemu-aarch64", "qemu-user", "the arm64 package"),
    companions: ["libstdc++6-arm64-cross", "libatomic1-arm64-cross"],
  },
  providing("ssh", "openssh-client", "virtual machines"),
  providing("rpmbuild", "rpm", "the .rpm"),
  providing("cpio", "cpio", "the .rpm"),
  providing("prometheus-alertmanager", "prometheus-alertmanager", "the monitoring chart"),
  providing("dnsmasq", "dnsmasq-base", "a name for the API"),
  providing("rsyslogd", "rsyslog", "log shipping"),
  providing("/usr/lib/postgresql/15/bin/postgres", "postgresql-15", "CloudNativePG"),
  providing("sqlite3", "sqlite3", "points of a database"),
];
