import { AlarmMember, AlarmType } from "@triarch/etcd-proto";

/**
 * Raised alarms. Those from the log are rows whose key is the message and whose value is empty.
 *
 * The quota alarm is not in the log, and never affects how an entry is applied: every version rejects all puts under a
 * logged NOSPACE alarm, so deletions that need a put could only get past one by making versions diverge.
 */
export class Alarms {
  readonly #raised = new Map<string, AlarmMember>();
  /** This member's NOSPACE alarm for the quota. Each member derives its own from the live size. */
  quotaAlarm: AlarmMember | undefined;

  /** @returns false when it was raised before */
  raise(alarm: AlarmMember): boolean {
    const id = alarmId(alarm);
    if (this.#raised.has(id)) return false;
    this.#raised.set(id, alarm);
    return true;
  }

  /** @returns false when it was not raised */
  clear(alarm: AlarmMember): boolean {
    return this.#raised.delete(alarmId(alarm));
  }

  reset(alarms: readonly AlarmMember[]): void {
    this.#raised.clear();
    for (const alarm of alarms) this.raise(alarm);
  }

  /** @param type `AlarmType.none`: all of them */
  list(type: number = AlarmType.none): readonly AlarmMember[] {
    const { quotaAlarm } = this;
    const local = quotaAlarm === undefined || this.isLogged(quotaAlarm) ? [] : [quotaAlarm];
    return [...this.#raised.values(), ...local].filter(({ alarm }) => type === AlarmType.none || alarm === type);
  }

  isLogged(alarm: AlarmMember): boolean {
    return this.#raised.has(alarmId(alarm));
  }

  /** Only alarms from the log count. */
  has(type: number): boolean {
    return this.#raised.values().some(({ alarm }) => alarm === type);
  }

  /** Data differ and nobody knows who is right: nothing is served. The alarm of one member stops that member only. */
  get hasCorruptCluster(): boolean {
    return this.list(AlarmType.corrupt).some(({ memberId }) => memberId === 0n);
  }

  /** The member is not to serve what it has. */
  isOutOfService(memberId: bigint): boolean {
    return this.list(AlarmType.corrupt).some((alarm) => alarm.memberId === memberId || alarm.memberId === 0n);
  }
}

export function alarmKey(alarm: AlarmMember): Uint8Array {
  return AlarmMember.encode(alarm);
}

function alarmId(alarm: AlarmMember): string {
  return `${alarm.memberId.toString(16)}/${alarm.alarm}`;
}
