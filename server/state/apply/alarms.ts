import { fromBinary, toBinary } from "@bufbuild/protobuf";
import type { NodeId } from "../../lib/base/ids.ts";
import { AlarmMemberSchema, AlarmType } from "../../lib/proto/gen/rpc_pb.js";
import type { AlarmMember } from "../../lib/proto/gen/rpc_pb.js";
import type { WriteBuffer } from "../../storage/backend/write-buffer.ts";

const EMPTY = new Uint8Array();

/**
 * The active alarms of all members. Each is stored as a row whose key is the encoded alarm and whose value is empty.
 */
export class Alarms {
  readonly #buffer: WriteBuffer;
  readonly #raised = new Map<string, AlarmMember>();

  constructor(buffer: WriteBuffer) {
    this.#buffer = buffer;
  }

  /** Loads a row of the `alarm` bucket. */
  load(key: Uint8Array): void {
    const alarm = fromBinary(AlarmMemberSchema, key);
    this.#raised.set(alarmKey(alarm), alarm);
  }

  /** Returns all alarms of a type. NONE matches every type. */
  list(type: AlarmType): readonly AlarmMember[] {
    return [...this.#raised.values()].filter(({ alarm }) => type === AlarmType.NONE || alarm === type);
  }

  has(type: AlarmType): boolean {
    for (const { alarm } of this.#raised.values()) if (alarm === type) return true;
    return false;
  }

  isRaisedBy(memberId: NodeId, type: AlarmType): boolean {
    return this.#raised.has(alarmKey(alarmOf(memberId, type)));
  }

  /** Raises an alarm. Returns false if it was already active. */
  raise(alarm: AlarmMember): boolean {
    const isNew = !this.#raised.has(alarmKey(alarm));
    if (isNew) this.#buffer.put("alarm", toBinary(AlarmMemberSchema, alarm), EMPTY);
    this.#raised.set(alarmKey(alarm), alarm);
    return isNew;
  }

  /** Clears an alarm. Returns false if it was not active. */
  clear(alarm: AlarmMember): boolean {
    const wasRaised = this.#raised.delete(alarmKey(alarm));
    if (wasRaised) this.#buffer.delete("alarm", toBinary(AlarmMemberSchema, alarm));
    return wasRaised;
  }
}

/** Builds the protobuf message for a member's alarm. */
export function alarmOf(memberID: NodeId, alarm: AlarmType): AlarmMember {
  return { $typeName: "etcdserverpb.AlarmMember", memberID, alarm };
}

function alarmKey({ memberID, alarm }: AlarmMember): string {
  return `${memberID}/${alarm}`;
}
