import { checkLeaseReadable } from "../../../state/apply/key-permissions.ts";
import type { Caller } from "../../../state/auth/caller.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import type { LeaseId } from "../../../lib/base/ids.ts";
import type { Slices } from "../../../lib/base/slices.ts";
import type { Node } from "../../../member/assembly/node.ts";
import type { Account } from "../../../state/policy/account.ts";
import type { ActivePolicy } from "../../../state/policy/active-policy.ts";
import { Admission, admissionDependencies, type AdmissionDependencies } from "../../../state/policy/rates/admission.ts";
import { CountedWatch } from "../../../state/policy/rates/counted-watch.ts";
import { simpleDemands, slicedDemands, type Demand, type DemandSources } from "../../../state/policy/rates/demand.ts";
import { leaseKeysDemands, leaseListDemands } from "../../../state/policy/rates/lease-demands.ts";
import type { Operation } from "../../../state/policy/total-by-account.ts";
import type { CallContext } from "../../../lib/rpc/service.ts";
import type { Access } from "../access.ts";
import { isExempt } from "./is-exempt.ts";

/** What a request does, as far as the limits are concerned. The reads of leases name no keys themselves. */
export type LimitedOperation =
  Operation | { readonly case: "leaseKeys"; readonly id: LeaseId } | { readonly case: "leaseList" };

/** The operation of a request that counts only for its user. */
export const NO_KEYS: Operation = { case: undefined };
/** The memory that a waiting request holds for each of its accounts. */
export const DEMAND_BYTES = 256;

const NO_DEMANDS: readonly Demand[] = [];

/** Finds the accounts that pay for a call, and admits the call under their limits. One instance serves a member. */
export class RequestLimiter {
  readonly #node: Node;
  readonly #access: Access;
  readonly #policy: ActivePolicy;
  readonly #dependencies: AdmissionDependencies;

  constructor(node: Node, access: Access, policy: ActivePolicy) {
    this.#node = node;
    this.#access = access;
    this.#policy = policy;
    // This is at most a quarter of the memory for clients, so waiting requests alone cause no connection to be closed.
    this.#dependencies = admissionDependencies(node.clock, node.config.rateWaitBytes);
  }

  /** Whether the policy has any entry under `limits`. */
  get hasEntries(): boolean {
    const { accounts } = this.#policy;
    return accounts.hasPrefixes || accounts.hasUsers;
  }

  get hasUsers(): boolean {
    return this.#policy.accounts.hasUsers;
  }

  /** Returns the context in which `demands` and the service identify the caller of a unary call only once. */
  shareChecks(call: CallContext): CallContext {
    return this.hasEntries ? this.#access.shareChecks(call) : call;
  }

  /** Returns what an operation needs from each account, which is nothing for an exempt call. Fails with `invalid-auth-token`. */
  demands(call: CallContext, operation: LimitedOperation): readonly Demand[] | Promise<readonly Demand[]> {
    if (!this.hasEntries) return NO_DEMANDS;
    const caller = this.#access.caller(call);
    return caller instanceof Promise
      ? caller.then((known) => this.#demandsAs(known, call, operation))
      : this.#demandsAs(caller, call, operation);
  }

  admission(demands: readonly Demand[]): Admission {
    return new Admission(this.#dependencies, demands);
  }

  /** Counts a new watch. Throws "too-many-watches". */
  countWatch(demands: readonly Demand[]): CountedWatch {
    return new CountedWatch(this.#node.clock, demands);
  }

  /** Counts a lease grant in flight, as `LeaseOwners.reserve` describes. */
  reserveLease(user: Account): (created: LeaseId | undefined) => void {
    return this.#policy.leaseOwners.reserve(user);
  }

  #demandsAs(
    caller: Caller,
    call: CallContext,
    operation: LimitedOperation,
  ): readonly Demand[] | Promise<readonly Demand[]> {
    const node = this.#node;
    if (isExempt(node, call, caller)) return NO_DEMANDS;
    const sources = { accounts: this.#policy.accounts, index: node.machine.mvcc.index, user: this.#user(caller, call) };
    if (operation.case === "leaseList") return leaseListDemands(sources);
    if (operation.case === "leaseKeys")
      return node.read(this.#leaseKeysDemands(sources, caller, operation.id), cancellationOf(call));
    // A caller without permission must neither use a prefix's budget nor create accounts. The service rejects its call.
    const charged = this.#access.isEnabled && this.#access.findDenial(call, caller, operation) ? NO_KEYS : operation;
    return simpleDemands(sources, charged) ?? node.read(slicedDemands(sources, charged), cancellationOf(call));
  }

  *#leaseKeysDemands(sources: DemandSources, caller: Caller, id: LeaseId): Slices<readonly Demand[]> {
    const { machine } = this.#node;
    while (machine.lessor.isChanging) yield;
    try {
      checkLeaseReadable(machine, caller, id);
    } catch (error) {
      if (!(error instanceof DomainError)) throw error;
      return yield* leaseKeysDemands(sources, []);
    }
    return yield* leaseKeysDemands(sources, machine.lessor.attachedKeys(id));
  }

  /** While auth is disabled, only a certificate can name the user. */
  #user(caller: Caller, call: CallContext): Account | undefined {
    const { accounts } = this.#policy;
    if (!accounts.hasUsers) return undefined;
    return accounts.forUser(this.#access.isEnabled ? caller.username : (this.#access.certificateUser(call) ?? ""));
  }
}

/** Returns a context without the call's consumer, so that the work reserves no memory for a response. */
function cancellationOf(call: CallContext): { readonly isCancelled: boolean } {
  return {
    get isCancelled() {
      return call.isCancelled;
    },
  };
}
