import type { HexId } from "#/operator/types/hex-id.ts";
import { AlarmRequest_AlarmAction, AlarmType } from "#/server/lib/proto/gen/rpc_pb.js";
import { InvariantViolation } from "./simulated-raft.ts";

/** The number of simulation steps that one defragmentation takes. */
const DEFRAGMENT_STEPS = 4;

/**
 * Simulates the size of the members' databases, and their alarms. A test sets the size of the data, and the operator
 * frees unused space.
 */
export class SimulatedSpace {
  keys = 100;
  oldRevisions = 0;
  isMemoryFull = false;
  indexBytes = 10;
  hasDefragmentationFailed = false;
  /** Whether the members report their space usage. False simulates a release that does not. */
  isReported = true;
  /** The active alarms. Each one has the ID of a former member, as it would after a restore. */
  alarms: { memberID: bigint; alarm: AlarmType }[] = [];
  /** The IDs of the members whose defragmentation has started, in that order. */
  readonly defragmented: HexId[] = [];
  #inUseBytes = 4096;
  readonly #sizes = new Map<HexId, number>();
  #defragmentation: { readonly id: HexId; steps: number } | undefined;

  /** Sets the size of the data. A member's database grows with the data, and shrinks only by a defragmentation. */
  store(bytes: number): void {
    this.#inUseBytes = Math.floor(bytes);
    for (const [id, size] of this.#sizes) this.#sizes.set(id, Math.max(size, this.#inUseBytes));
  }

  raise(alarm: AlarmType): void {
    this.alarms.push({ memberID: 7n, alarm });
  }

  step(): string | undefined {
    if (!this.#defragmentation) return undefined;
    const { id } = this.#defragmentation;
    if (--this.#defragmentation.steps > 0) return `${id} defragments`;
    this.#sizes.set(id, this.#inUseBytes);
    this.#defragmentation = undefined;
    return `${id} is defragmented`;
  }

  report(id: HexId): object | undefined {
    const { keys, oldRevisions, isMemoryFull, hasDefragmentationFailed } = this;
    const index = { indexBytes: isMemoryFull ? 100 : this.indexBytes, indexLimitBytes: 100 };
    const isDefragmenting = this.#defragmentation?.id === id;
    return this.isReported
      ? { keys, oldRevisions, ...index, isMemoryFull, isDefragmenting, hasDefragmentationFailed }
      : undefined;
  }

  status(id: HexId, quotaBytes: number): object {
    if (!this.#sizes.has(id)) this.#sizes.set(id, this.#inUseBytes);
    return {
      dbSize: BigInt(this.#sizes.get(id) ?? 0),
      dbSizeInUse: BigInt(this.#inUseBytes),
      dbSizeQuota: BigInt(quotaBytes),
      errors: this.alarms.map(({ memberID, alarm }) => `memberID:${String(memberID)} alarm:${AlarmType[alarm]} `),
    };
  }

  defragment(id: HexId): object {
    if (this.#defragmentation)
      throw new InvariantViolation(`${id} starts to defragment at the same time as ${this.#defragmentation.id}`);
    this.#defragmentation = { id, steps: DEFRAGMENT_STEPS };
    this.defragmented.push(id);
    return {};
  }

  alarm({
    action,
    memberID,
    alarm,
  }: {
    action: AlarmRequest_AlarmAction;
    memberID?: bigint;
    alarm?: AlarmType;
  }): object {
    if (action === AlarmRequest_AlarmAction.DEACTIVATE)
      this.alarms = this.alarms.filter((active) => active.memberID !== memberID || active.alarm !== alarm);
    return { alarms: this.alarms };
  }
}
