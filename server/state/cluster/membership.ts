import { must, unreachable } from "../../lib/base/assert.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import type { Fault } from "../../lib/base/domain-error.ts";
import { hexId } from "../../lib/base/ids.ts";
import type { NodeId } from "../../lib/base/ids.ts";
import { decodeUtf8 } from "../../lib/base/utf8-text.ts";
import { ConfChangeTransition } from "../../lib/proto/raft-message.ts";
import type { ConfChange, ConfChangeV2 } from "../../lib/proto/raft-message.ts";
import { CLUSTER } from "../../storage/backend/buckets.ts";
import type { WriteBuffer } from "../../storage/backend/write-buffer.ts";
import { isConfChangeV2, planConfChange } from "./conf-change-plan.ts";
import type { CurrentMembers, MemberStep } from "./conf-change-plan.ts";
import { downgradeJson, memberJson, parseDowngrade, parseMemberContext } from "./member-json.ts";
import type { DowngradeInfo, Member } from "./member.ts";
import type { MembershipEvent } from "./membership-event.ts";

/** The result of applying a configuration change. `effective` must be passed to Raft. */
export interface AppliedConfChange<Change extends ConfChange | ConfChangeV2> {
  /** The change itself, or a copy with its node IDs zeroed if it was rejected. */
  readonly effective: Change;
  readonly fault: Fault | undefined;
  readonly applyEvents: readonly MembershipEvent[];
}

/** The cluster's members and version, as of the last applied entry. */
export class Membership implements CurrentMembers {
  readonly #buffer: WriteBuffer;
  readonly #maxLearners: number;
  readonly #members = new Map<NodeId, Member>();
  readonly #removed = new Set<NodeId>();
  #clusterVersion: string | undefined;
  #switchovers = 0;
  #hasSeenStandby = false;
  #downgrade: DowngradeInfo = { isEnabled: false, targetVersion: "" };

  constructor(buffer: WriteBuffer, maxLearners: number) {
    this.#buffer = buffer;
    this.#maxLearners = maxLearners;
  }

  /** The members, in ascending order of ID. */
  get members(): readonly Member[] {
    return [...this.#members.values()].toSorted((a, b) => (a.id < b.id ? -1 : 1));
  }

  member(id: NodeId): Member | undefined {
    return this.#members.get(id);
  }

  isStandby(id: NodeId): boolean {
    return this.#members.get(id)?.isStandby === true;
  }

  /** Checks whether an ID was removed. A removed ID can never be reused. */
  isRemoved(id: NodeId): boolean {
    return this.#removed.has(id);
  }

  get removedIds(): readonly NodeId[] {
    return [...this.#removed];
  }

  /** The cluster version, such as "3.6.0". Undefined until the cluster has agreed on one. */
  get clusterVersion(): string | undefined {
    return this.#clusterVersion;
  }

  get downgrade(): DowngradeInfo {
    return this.#downgrade;
  }

  /** The number of the last switchover that has begun, or 0. */
  get switchovers(): number {
    return this.#switchovers;
  }

  /** Whether a member of a standby was loaded or added, even if it has been removed since. */
  get hasSeenStandby(): boolean {
    return this.#hasSeenStandby;
  }

  /** Loads a row of the `members`, `members_removed` or `cluster` bucket. */
  load(bucket: "members" | "members_removed" | "cluster", key: Uint8Array, value: Uint8Array): void {
    const [name, text] = [decodeUtf8(key), decodeUtf8(value)];
    if (bucket === "members") this.#set(parseMemberContext(text).member);
    else if (bucket === "members_removed") this.#removed.add(BigInt(`0x${name}`));
    else if (name === decodeUtf8(CLUSTER.clusterVersion)) this.#clusterVersion = text;
    else if (name === decodeUtf8(CLUSTER.downgrade)) this.#downgrade = parseDowngrade(text);
    else if (name === decodeUtf8(CLUSTER.switchovers)) this.#switchovers = Number(text);
  }

  /** Validates a change without applying it. Throws the DomainError with which it would be rejected. */
  check(change: ConfChange | ConfChangeV2): void {
    planConfChange(this, change, this.#maxLearners);
  }

  /**
   * Applies a committed change atomically. A voter that a joint configuration removes stays a member until the cluster
   * leaves that configuration, which it does by committing an empty change. Peers must be able to reach the voter until
   * then, because its vote may be needed to commit the empty change.
   */
  apply<Change extends ConfChange | ConfChangeV2>(change: Change): AppliedConfChange<Change> {
    if (isConfChangeV2(change) && change.changes.length === 0) {
      return { effective: change, fault: undefined, applyEvents: this.#leaveJoint() };
    }
    try {
      const steps = planConfChange(this, change, this.#maxLearners);
      const isJoint = entersJoint(change);
      const applyEvents = steps.flatMap((step) => {
        if (step.kind === "switch") return this.#startSwitchover(step.number);
        if (isJoint && step.kind === "remove" && !this.member(step.id)?.isLearner) return this.#startLeaving(step.id);
        return [this.#applyStep(step)];
      });
      return { effective: change, fault: undefined, applyEvents };
    } catch (error) {
      if (!(error instanceof DomainError)) throw error;
      return { effective: withZeroedNodeIds(change), fault: error.fault, applyEvents: [] };
    }
  }

  /** Records the name and client URLs that a member has published. Does nothing if the member does not exist. */
  setAttributes(id: NodeId, name: string, clientUrls: readonly string[]): readonly MembershipEvent[] {
    const existing = this.#members.get(id);
    if (!existing) return [];
    const member = { ...existing, name, clientUrls };
    this.#put(member);
    return [{ kind: "member-attributes-changed", member }];
  }

  setClusterVersion(version: string): readonly MembershipEvent[] {
    const previous = this.#clusterVersion;
    this.#clusterVersion = version;
    this.#buffer.put("cluster", CLUSTER.clusterVersion, encode(version));
    return [{ kind: "cluster-version-changed", version, previous }];
  }

  setDowngrade(downgrade: DowngradeInfo): readonly MembershipEvent[] {
    this.#downgrade = downgrade;
    this.#buffer.put("cluster", CLUSTER.downgrade, encode(downgradeJson(downgrade)));
    return [{ kind: "downgrade-changed", downgrade }];
  }

  #applyStep(step: Exclude<MemberStep, { readonly kind: "switch" }>): MembershipEvent {
    switch (step.kind) {
      case "add":
        this.#put(step.member);
        return { kind: "member-added", member: step.member };
      case "update":
        this.#put(step.member);
        return { kind: "member-updated", member: step.member };
      case "promote": {
        const member = { ...must(this.#members.get(step.id)), isLearner: false, replaces: undefined };
        this.#put(member);
        return { kind: "member-promoted", member };
      }
      case "remove":
        return this.#remove(step.id);
      default:
        return unreachable(step);
    }
  }

  #startLeaving(id: NodeId): readonly MembershipEvent[] {
    this.#put({ ...must(this.#members.get(id)), isLeaving: true });
    return [];
  }

  #startSwitchover(number: number): readonly MembershipEvent[] {
    this.#switchovers = number;
    this.#buffer.put("cluster", CLUSTER.switchovers, encode(String(number)));
    for (const { isStandby, ...member } of this.members)
      this.#put(isStandby ? { ...member, isLearner: false } : { ...member, isStandby: true, isLeaving: true });
    return [];
  }

  #leaveJoint(): readonly MembershipEvent[] {
    for (const { isLeaving, ...member } of this.members)
      if (isLeaving && member.isStandby) this.#put({ ...member, isLearner: true });
    return this.members.filter((member) => member.isLeaving).map((member) => this.#remove(member.id));
  }

  #put(member: Member): void {
    this.#buffer.put("members", encode(hexId(member.id)), encode(memberJson(member)));
    this.#set(member);
  }

  #set(member: Member): void {
    this.#members.set(member.id, member);
    if (member.isStandby) this.#hasSeenStandby = true;
  }

  #remove(id: NodeId): MembershipEvent {
    const member = must(this.#members.get(id));
    this.#members.delete(id);
    this.#removed.add(id);
    this.#buffer.delete("members", encode(hexId(id)));
    this.#buffer.put("members_removed", encode(hexId(id)), encode("removed"));
    return { kind: "member-removed", id, member };
  }
}

/** Checks whether Raft enters a joint configuration for this change (etcd-io/raft: ConfChangeV2.EnterJoint). */
function entersJoint(change: ConfChange | ConfChangeV2): boolean {
  if (!isConfChangeV2(change)) return false;
  return change.transition !== ConfChangeTransition.Auto || change.changes.length > 1;
}

/** Returns a copy of the change that has no effect, because Raft skips changes for node 0. */
function withZeroedNodeIds<Change extends ConfChange | ConfChangeV2>(change: Change): Change {
  if (!isConfChangeV2(change)) return { ...change, nodeId: 0n };
  return { ...change, changes: change.changes.map(({ type }) => ({ type, nodeId: 0n })) };
}

function encode(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}
