import { DomainError } from "../../../lib/base/domain-error.ts";
import type { Admission } from "../../../state/policy/rates/admission.ts";
import type { Demand } from "../../../state/policy/rates/demand.ts";
import type { WatchCreateRequest } from "../../../lib/proto/gen/rpc_pb.js";
import type { CallContext } from "../../../lib/rpc/service.ts";
import { DEMAND_BYTES, type RequestLimiter } from "../policy/request-limiter.ts";
import { watchRefusalReason, watchStartKey } from "./watch-permissions.ts";
import type { WatchStream } from "./watch-stream.ts";

/** The memory of a waiting create request, in addition to its keys and its demands. */
const WAITING_CREATE_BYTES = 1024;

interface WaitingCreate {
  readonly watchId: bigint;
  readonly admission: Admission;
  /** Resolves when the stream has queued the response. */
  readonly done: Promise<void>;
}

/**
 * Creates the watchers of one stream under the policy's limits.
 *
 * Clients match the responses to their create requests by order, so a waiting request would block all later ones. A
 * request is therefore refused as soon as another one arrives behind it. etcd's Go client sends no further request until
 * it has the response, so on a stream that has served several tenants, a request does not wait at all.
 */
export class WatchAdmitter {
  readonly #limiter: RequestLimiter;
  readonly #stream: WatchStream;
  readonly #call: CallContext;
  #waiting: WaitingCreate | undefined;
  /** The innermost prefix of the previous request, or "" if it had none. */
  #lastPrefix: string | undefined;
  #hasSeveralTenants = false;

  constructor(limiter: RequestLimiter, stream: WatchStream, call: CallContext) {
    this.#limiter = limiter;
    this.#stream = stream;
    this.#call = call;
    call.onCancelled(() => this.#waiting?.admission.abort("canceled"));
  }

  /** Creates a watcher, refuses it, or starts its wait. `denial` is set if the client lacks permission. */
  async create(request: WatchCreateRequest, denial: string | undefined): Promise<void> {
    await this.#endWait();
    if (denial !== undefined) return this.#stream.create(request, denial);
    try {
      const value = { key: watchStartKey(request), rangeEnd: request.rangeEnd, countOnly: true };
      const demands = await this.#limiter.demands(this.#call, { case: "requestRange", value });
      this.#notePrefix(demands);
      const admission = this.#limiter.admission(demands);
      if (!admission.mustWait) return this.#createAdmitted(request, demands);
      const done = this.#waitAndCreate(request, demands, admission).catch((error: Error) => this.#stream.fail(error));
      this.#waiting = { watchId: request.watchId, admission, done };
      if (this.#call.isCancelled) admission.abort("canceled");
      if (this.#hasSeveralTenants) await this.#endWait();
    } catch (error) {
      this.#refuse(request, error);
    }
  }

  /** Call this before a watcher is canceled. If the client has chosen the ID, that watcher may still be waiting. */
  async beforeCancel(watchId: bigint): Promise<void> {
    if (watchId !== 0n && this.#waiting?.watchId === watchId) await this.#endWait();
  }

  async #endWait(): Promise<void> {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    waiting?.admission.abort("blocks-others");
    await waiting?.done;
  }

  #notePrefix(demands: readonly Demand[]): void {
    const prefix = demands.find(({ account }) => account.scope === "prefix")?.account.prefix ?? "";
    this.#hasSeveralTenants ||= prefix !== (this.#lastPrefix ?? prefix);
    this.#lastPrefix = prefix;
  }

  async #waitAndCreate(request: WatchCreateRequest, demands: readonly Demand[], admission: Admission): Promise<void> {
    const memory = this.#call.consumer?.memory;
    const bytes = WAITING_CREATE_BYTES + request.key.length + request.rangeEnd.length + demands.length * DEMAND_BYTES;
    memory?.charge(bytes);
    try {
      await admission.wait(bytes);
      this.#createAdmitted(request, demands);
    } catch (error) {
      this.#refuse(request, error);
    } finally {
      memory?.charge(-bytes);
      this.#waiting = undefined;
    }
  }

  #createAdmitted(request: WatchCreateRequest, demands: readonly Demand[]): void {
    this.#stream.create(request, undefined, demands.length > 0 ? this.#limiter.countWatch(demands) : undefined);
  }

  #refuse(request: WatchCreateRequest, error: unknown): void {
    if (!(error instanceof DomainError)) throw error;
    if (error.fault !== "canceled") this.#stream.create(request, watchRefusalReason(error));
  }
}
