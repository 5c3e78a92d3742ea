import { DomainError } from "../../../lib/base/domain-error.ts";
import type { ImpairmentCause } from "../../../lib/base/impairment-cause.ts";
import type { Timer } from "../../../lib/ports/clock.ts";
import { pause } from "../../../lib/ports/pause.ts";
import { LINGER_MARK } from "../../../lib/rpc/redirect-mark.ts";
import type { BoundMethod, MovePreparation, StreamCall, StreamHandler } from "../../../lib/rpc/service.ts";
import { InterruptibleStream } from "../interruptible-stream.ts";
import { followsRedirects } from "../../../lib/rpc/follows-redirects.ts";
import type { Redirector } from "./redirector.ts";

type StreamMethod = Exclude<BoundMethod, { readonly kind: "unary" }>;

interface StreamRule {
  /** The impairments that end the stream. */
  readonly causes: readonly ImpairmentCause[];
  /** Whether the stream can deliver history, which an impaired member still serves. */
  readonly hasHistory?: boolean;
  /** Whether the stream finishes by itself. It is moved only before its first response, and a stop lets it finish. */
  readonly isFinite?: boolean;
  /** Whether a learner refuses the stream. */
  readonly needsVoter?: boolean;
}

const SILENCES: readonly ImpairmentCause[] = ["no-leader", "no-quorum"];
const STALLS: readonly ImpairmentCause[] = ["wal-stalled", "store-stalled"];

const RULES: Readonly<Record<string, StreamRule>> = {
  "/etcdserverpb.Watch/Watch": { causes: [...SILENCES, ...STALLS], hasHistory: true, needsVoter: true },
  // A renewal needs the leader, but no disk.
  "/etcdserverpb.Lease/LeaseKeepAlive": { causes: SILENCES, needsVoter: true },
  // A snapshot begins with a flush, but needs no leader.
  "/etcdserverpb.Maintenance/Snapshot": { causes: STALLS, isFinite: true },
  "/v3electionpb.Election/Observe": { causes: [] },
  "/grpc.health.v1.Health/Watch": { causes: [] },
};

/** Makes an impaired or stopping member end a method's streams, so that their clients resume on another member. */
export function redirectStream(redirector: Redirector, method: StreamMethod): StreamMethod {
  const rule = RULES[method.path];
  const { handle } = method;
  return rule ? { ...method, handle: (call) => new MovableStream(redirector, rule, call).run(handle) } : method;
}

class MovableStream extends InterruptibleStream {
  readonly #redirector: Redirector;
  readonly #rule: StreamRule;
  #prepare: MovePreparation | undefined;
  #hasResponded = false;
  #isMoving = false;
  #lingerTimer: Timer | undefined;

  constructor(redirector: Redirector, rule: StreamRule, call: StreamCall<unknown, unknown>) {
    super(call);
    this.#redirector = redirector;
    this.#rule = rule;
  }

  override async run(handle: StreamHandler<unknown, unknown>): Promise<void> {
    const { node, electionTimeoutMs, holdMs } = this.#redirector;
    if (this.#mustStop) throw new DomainError("stopped");
    if (node.isLearner && this.#rule.needsVoter && followsRedirects(this)) this.#redirector.leaveLearner(this);
    const stopListening = node.impairment.onChange(this.#check);
    // A stream that opens during an impairment is served briefly. If the quorum is lost, its client has no better member.
    const graceMs = this.#rule.hasHistory ? electionTimeoutMs / 4 : holdMs;
    const timer = this.#mustMove ? node.clock.after(graceMs, this.#check) : undefined;
    try {
      await super.run(handle);
    } finally {
      stopListening();
      timer?.cancel();
      this.#lingerTimer?.cancel();
    }
  }

  override beforeMove(prepare: MovePreparation): void {
    if (followsRedirects(this)) this.#prepare = prepare;
  }

  override send(message: unknown): boolean {
    this.#hasResponded = true;
    return super.send(message);
  }

  get #mustStop(): boolean {
    return this.#redirector.node.impairment.endsStreams && this.#rule.isFinite !== true;
  }

  get #mustMove(): boolean {
    const { cause, movesStreams } = this.#redirector.node.impairment;
    const { causes, isFinite = false } = this.#rule;
    if (cause === undefined || !movesStreams || causes.length === 0 || !followsRedirects(this)) return false;
    return !(isFinite && this.#hasResponded) && (causes.includes(cause) || this.#redirector.awaitsLogin(this));
  }

  readonly #check = (): void => {
    if (this.#mustStop) {
      if (this.metadata(LINGER_MARK) !== "true") return void this.#stop();
      const { node, lingerMs } = this.#redirector;
      this.#lingerTimer ??= node.clock.after(lingerMs, () => void this.#stop());
    }
    if (this.#mustMove && !this.#isMoving) void this.#move();
  };

  async #stop(): Promise<void> {
    const { node, holdMs } = this.#redirector;
    if (this.#prepare) await Promise.race([this.#prepare("stop", () => true), pause(node.clock, holdMs)]);
    this.interrupt(new DomainError("stopped"));
  }

  /** A stream that cannot be prepared stays, as it does in etcd, because its client might be unable to resume. */
  async #move(): Promise<void> {
    this.#isMoving = true;
    await this.#prepare?.("impairment", () => this.#mustMove);
    this.#isMoving = false;
    if (this.#mustMove) this.interrupt(this.#redirector.refuse(this, "impaired"));
  }
}
