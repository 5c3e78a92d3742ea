import { DomainError } from "../../base/domain-error.ts";
import type { ImpairmentCause } from "../../base/impairment-cause.ts";
import type { BoundMethod, StreamCall, StreamHandler } from "../../rpc/service.ts";
import { InterruptibleStream } from "../interruptible-stream.ts";
import { followsRedirects } from "./follows-redirects.ts";
import type { Redirector } from "./redirector.ts";

type StreamMethod = Exclude<BoundMethod, { readonly kind: "unary" }>;

interface StreamRule {
  /** The impairments that end the stream. */
  readonly causes: readonly ImpairmentCause[];
  /** Whether the stream can deliver history, which an impaired member still serves. */
  readonly hasHistory?: boolean;
}

/** The streams that never finish by themselves. A stopping member ends all of them. */
const RULES: Readonly<Record<string, StreamRule>> = {
  "/etcdserverpb.Watch/Watch": { causes: ["no-leader", "no-quorum", "wal-stalled", "store-stalled"], hasHistory: true },
  // A renewal needs the leader, but no disk.
  "/etcdserverpb.Lease/LeaseKeepAlive": { causes: ["no-leader", "no-quorum"] },
  "/v3electionpb.Election/Observe": { causes: [] },
  "/grpc.health.v1.Health/Watch": { causes: [] },
};

/** Makes an impaired or stopping member end a method's streams, so that their clients resume on another member. */
export function redirectStream(redirector: Redirector, method: StreamMethod): StreamMethod {
  const rule = RULES[method.path];
  const { handle } = method;
  return rule ? { ...method, handle: (call) => runUntilRedirected(redirector, rule, handle, call) } : method;
}

async function runUntilRedirected(
  redirector: Redirector,
  { causes, hasHistory = false }: StreamRule,
  handle: StreamHandler<unknown, unknown>,
  call: StreamCall<unknown, unknown>,
): Promise<void> {
  const { impairment, clock } = redirector.node;
  if (impairment.isStopping) throw new DomainError("stopped");
  const stream = new InterruptibleStream(call);
  const mustMove = (): boolean => {
    if (impairment.cause === undefined || causes.length === 0 || !followsRedirects(call)) return false;
    return causes.includes(impairment.cause) || redirector.awaitsLogin(call);
  };
  const check = (): void => {
    if (impairment.isStopping) stream.interrupt(new DomainError("stopped"));
    else if (mustMove()) stream.interrupt(redirector.refuse(call, "impaired"));
  };
  const stopListening = impairment.onChange(check);
  // A stream that opens during an impairment is served briefly. If the quorum is lost, its client has no better member.
  const graceMs = hasHistory ? redirector.electionTimeoutMs / 2 : redirector.holdMs;
  const timer = mustMove() ? clock.after(graceMs, check) : undefined;
  try {
    await stream.run(handle);
  } finally {
    stopListening();
    timer?.cancel();
  }
}
