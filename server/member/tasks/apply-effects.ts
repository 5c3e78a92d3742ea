import { hexId, type NodeId } from "../../lib/base/ids.ts";
import { isOlderVersion, parseStoredVersion } from "../../lib/base/minor-version.ts";
import { alarmName } from "../../state/apply/alarm-name.ts";
import type { ApplyEvent } from "../../state/apply/outcome.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { Log } from "../../lib/ports/log.ts";
import type { LogFields, Logger } from "../../lib/ports/logger.ts";
import { AlarmType, type AlarmMember } from "../../lib/proto/gen/rpc_pb.js";
import type { Replica } from "../data-dir/replica.ts";
import type { Compactor } from "./store/compactor.ts";
import type { Logins } from "./logins.ts";
import type { SpaceAlarm } from "./space-alarm.ts";

/** How long a removed member keeps running, so that its peers still receive its acknowledgments. */
const REMOVED_GRACE_MS = 1000;

export interface ApplyEffectsOptions {
  readonly selfId: NodeId;
  readonly replica: Replica;
  readonly log: Pick<Log, "addMember" | "updateMember" | "removeMember">;
  readonly compactor: Compactor;
  readonly logins: Logins;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly spaceAlarm: SpaceAlarm;
  /** Called when the cluster version has changed. `isDowngrade` is true if the new version is lower. */
  readonly onClusterVersion: (isDowngrade: boolean) => void;
  /** Called after a grace period when the cluster has removed this member. */
  readonly onSelfRemoved: () => void;
}

/**
 * Handles the events that the state machine reports when it applies an entry, such as a new member or a scheduled
 * compaction. It carries out their side effects on components outside the replicated state.
 */
export class ApplyEffects {
  readonly #options: ApplyEffectsOptions;

  constructor(options: ApplyEffectsOptions) {
    this.#options = options;
  }

  onApplyEvents(applyEvents: readonly ApplyEvent[]): void {
    for (const event of applyEvents) this.#handleApplyEvent(event);
  }

  #handleApplyEvent(event: ApplyEvent): void {
    const { selfId, replica, log, compactor, logins, logger, onClusterVersion } = this.#options;
    switch (event.kind) {
      case "member-added":
        log.addMember(event.member);
        break;
      case "member-updated":
        log.updateMember(event.member);
        break;
      case "member-removed":
        this.#onMemberRemoved(event.id);
        break;
      case "compaction-scheduled":
        compactor.start();
        break;
      case "quota-exceeded":
        this.#options.spaceAlarm.onExceeded(event.costBytes, event.isSizeCurrent);
        break;
      case "alarm-raised":
        logger.warn("alarm raised", alarmFields(event.alarm));
        break;
      case "alarm-cleared":
        logger.warn("alarm disarmed", alarmFields(event.alarm));
        if (event.alarm.memberID === selfId && event.alarm.alarm === AlarmType.NOSPACE)
          replica.machine.indexMemory.setCausedNoSpaceAlarm(false);
        break;
      case "cluster-version-changed":
        logger.info("updated cluster version", { from: event.previous, to: event.version });
        onClusterVersion(isDowngrade(event.version, event.previous));
        break;
      case "auth-enabled":
        logger.info("enabled authentication");
        break;
      case "auth-disabled":
        logins.clear();
        logger.info("disabled authentication");
        break;
      case "logged-in":
        logins.add(event.username, event.token);
        break;
      case "tokens-invalidated":
        logins.revokeUser(event.username);
        break;
      case "member-promoted":
      case "member-attributes-changed":
      case "downgrade-changed":
      case "lease-granted":
      case "lease-revoked":
        break;
    }
  }

  #onMemberRemoved(id: NodeId): void {
    const { selfId, log, clock, logger, onSelfRemoved } = this.#options;
    logger.info("removed member", { "removed-remote-peer-id": hexId(id) });
    log.removeMember(id);
    // The other members may still need the messages that are in flight.
    if (id === selfId) clock.after(REMOVED_GRACE_MS, onSelfRemoved);
  }
}

function alarmFields({ alarm, memberID }: AlarmMember): LogFields {
  return { alarm: alarmName(alarm), from: hexId(memberID) };
}

function isDowngrade(version: string, previous: string | undefined): boolean {
  const [to, from] = [parseStoredVersion(version), parseStoredVersion(previous ?? "")];
  return to !== undefined && from !== undefined && isOlderVersion(to, from);
}
