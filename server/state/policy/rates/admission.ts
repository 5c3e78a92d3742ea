import { DomainError } from "../../../lib/base/domain-error.ts";
import { MAX_RATE_WAIT_MS } from "../../../lib/scheduling/limits.ts";
import type { RateClock, RateLimit } from "../../../lib/scheduling/rate-limit.ts";
import {
  RateWait,
  takeAvailable,
  type RateCharge,
  type RateFailure,
  type RateOutcome,
  type RateWaitDependencies,
} from "../../../lib/scheduling/rate-wait.ts";
import { WaitingMemory } from "../../../lib/scheduling/waiting-memory.ts";
import type { Account } from "../account.ts";
import type { PerSecondName } from "../activity.ts";
import type { Demand } from "./demand.ts";

/**
 * The share of a read limit's burst that a list takes in advance, until the size of its response is known. Without it,
 * any number of large lists could start before the first one is charged.
 */
const LIST_ADVANCE_SHARE = 1 / 4;

const REFUSAL_CAUSES: Readonly<Record<Exclude<RateFailure, "canceled">, string>> = {
  timeout: `the request waited for ${String(MAX_RATE_WAIT_MS / 1000)} s`,
  "queue-full": "too many requests are waiting already",
  "blocks-others": "waiting would delay other watches on the same stream",
};

interface AccountCharge extends RateCharge {
  readonly account: Account;
  readonly name: PerSecondName;
}

const NO_CHARGES: readonly AccountCharge[] = [];

/** The state that all admissions of a member share. */
export type AdmissionDependencies = RateWaitDependencies;

/** `maxWaitingBytes` limits the memory of all requests that wait for a rate limit. */
export function admissionDependencies(clock: RateClock, maxWaitingBytes: number): AdmissionDependencies {
  return { clock, memory: new WaitingMemory(maxWaitingBytes) };
}

/**
 * Takes one request through the rate limits of its accounts, and counts it. If `mustWait` is set, call `wait` before
 * the request runs. If `returnsKeys` is set, report the admitted request's responses, and then call `finish`.
 */
export class Admission {
  readonly #dependencies: AdmissionDependencies;
  readonly #demands: readonly Demand[];
  readonly #charges: readonly AccountCharge[];
  readonly #takenCharges: number;
  #wait: RateWait<AccountCharge> | undefined;
  #advanceByLimit: ReadonlyMap<RateLimit, number> | undefined;
  #responseBytes = 0;
  readonly returnsKeys: boolean;

  constructor(dependencies: AdmissionDependencies, demands: readonly Demand[]) {
    this.#dependencies = dependencies;
    this.#demands = demands;
    this.#charges = demands.some(hasRates) ? chargesOf(demands, dependencies.clock) : NO_CHARGES;
    this.#takenCharges = takeAvailable(this.#charges);
    this.returnsKeys = demands.some(isRead);
    if (!this.mustWait) this.#countAdmitted();
  }

  get mustWait(): boolean {
    return this.#takenCharges < this.#charges.length;
  }

  /** Waits until the request may run. `heldBytes` is its memory. Rejects with "rate-limited" or "canceled". */
  async wait(heldBytes: number): Promise<void> {
    this.#wait = new RateWait(this.#dependencies, this.#charges, this.#takenCharges, heldBytes);
    this.#addOpenRequests(1);
    const { failure, charge, delays } = await this.#wait.outcome;
    this.#addOpenRequests(-1);
    countDelays(delays);
    if (failure === "canceled") throw new DomainError("canceled");
    if (failure) throw refuse(charge, REFUSAL_CAUSES[failure]);
    this.#countAdmitted();
  }

  /** Ends the wait at once, if the request is still waiting. */
  abort(failure: "canceled" | "blocks-others"): void {
    this.#wait?.abort(failure);
  }

  /** Charges the accounts for a response, or for one message of a streamed response. */
  countResponse(bytes: number): void {
    const before = this.#responseBytes;
    this.#responseBytes += bytes;
    for (const { account, maxReadBytes } of this.#demands) {
      const chargedBytes = Math.min(this.#responseBytes, maxReadBytes) - Math.min(before, maxReadBytes);
      account.activity.readBytes += chargedBytes;
      const limit = account.activity.rateLimit("readBytesPerSecond", this.#dependencies.clock);
      limit?.take(chargedBytes, this.#advances.get(limit));
    }
  }

  /** Refunds the read bytes that were taken in advance. A canceled request forfeits them, because it may have run. */
  finish(isCancelled: boolean): void {
    this.#addOpenRequests(-1);
    if (isCancelled) return;
    for (const { name, limit, amount } of this.#charges) if (name === "readBytesPerSecond") limit.refund(amount);
  }

  #countAdmitted(): void {
    for (const { account, writeBytes } of this.#demands) {
      account.activity.requests++;
      account.activity.writtenBytes += writeBytes;
    }
    if (this.returnsKeys) this.#addOpenRequests(1);
  }

  /** The amount with which each limit admitted the request. */
  get #advances(): ReadonlyMap<RateLimit, number> {
    return (this.#advanceByLimit ??= new Map(this.#charges.map(({ limit, amount }) => [limit, amount])));
  }

  #addOpenRequests(delta: 1 | -1): void {
    for (const { account } of this.#demands) account.activity.openRequests += delta;
  }
}

function hasRates({ account }: Demand): boolean {
  return account.activity.hasRates;
}

function isRead({ maxReadBytes }: Demand): boolean {
  return maxReadBytes > 0;
}

/** The bytes come first, so that requests that wait for them do not use up the account's requests. */
function chargesOf(demands: readonly Demand[], clock: RateClock): readonly AccountCharge[] {
  const charges: AccountCharge[] = [];
  for (const { account, writeBytes, knownReadBytes, isList, maxReadBytes } of demands) {
    const { activity } = account;
    const reads = maxReadBytes > 0 ? activity.rateLimit("readBytesPerSecond", clock) : undefined;
    if (reads) {
      // The cap keeps a transaction from leaving a debt for a branch that does not run.
      const amount = Math.min(
        knownReadBytes + (isList ? reads.burst * LIST_ADVANCE_SHARE : 0),
        maxReadBytes,
        reads.burst,
      );
      charges.push({ account, name: "readBytesPerSecond", limit: reads, amount });
    }
    const writes = writeBytes > 0 ? activity.rateLimit("writeBytesPerSecond", clock) : undefined;
    if (writes) charges.push({ account, name: "writeBytesPerSecond", limit: writes, amount: writeBytes });
    const requests = activity.rateLimit("requestsPerSecond", clock);
    if (requests) charges.push({ account, name: "requestsPerSecond", limit: requests, amount: 1 });
  }
  return charges;
}

function countDelays(delays: RateOutcome<AccountCharge>["delays"]): void {
  for (const [index, { charge, ms }] of delays.entries()) {
    const { account } = charge;
    if (delays[index - 1]?.charge.account !== account) account.activity.delayedRequests++;
    account.activity.delayMs += ms;
  }
}

function refuse({ account, name, limit }: AccountCharge, cause: string): DomainError {
  account.activity.countRefusal(name);
  const detail =
    `for ${account.scope} "${account.name}": its ${name} is ${String(limit.perSecond)} on each member, and ${cause}; ` +
    "retry later at a lower rate, or raise the limit";
  return new DomainError("rate-limited", { detail });
}
