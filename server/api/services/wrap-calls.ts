import type { Node } from "../../member/assembly/node.ts";
import type { Tracer } from "../../lib/ports/tracer.ts";
import type { BoundMethod } from "../../lib/rpc/service.ts";
import { auditCalls } from "./audit/audit-calls.ts";
import type { AuditLog } from "./audit/audit-log.ts";
import { holdClients, type ClientHold } from "./hold-clients.ts";
import { limitRates } from "./policy/limit-rates.ts";
import type { RequestLimiter } from "./policy/request-limiter.ts";
import { redirectCalls } from "./redirect/redirect-calls.ts";
import { requireLeader } from "./require-leader.ts";
import { traceCalls } from "./telemetry/trace-calls.ts";

/** The dependencies of the wrappers. A wrapper whose dependency is undefined is left out, and costs a call nothing. */
export interface WrapperOptions {
  readonly node: Node;
  readonly maxTxnOps: number;
  readonly tracer?: Tracer | undefined;
  readonly auditLog?: AuditLog | undefined;
  readonly hold?: ClientHold | undefined;
  readonly limiter?: RequestLimiter | undefined;
}

type Wrapper = (inner: readonly BoundMethod[]) => readonly BoundMethod[];

/** Adds the wrappers that every call passes, over gRPC and the JSON gateway alike (etcd api/v3rpc/grpc.go). */
export function wrapCalls(
  methods: readonly BoundMethod[],
  { node, maxTxnOps, tracer, auditLog, hold, limiter }: WrapperOptions,
): readonly BoundMethod[] {
  const outermostFirst: readonly (Wrapper | undefined)[] = [
    // A span covers the whole call, including its waits and refusals.
    tracer && ((inner) => traceCalls(inner, tracer, node.machine.compatibility)),
    // The audit log records the refusals of the wrappers below, and learns the user that they identify.
    auditLog && ((inner) => auditCalls(inner, auditLog)),
    hold && ((inner) => holdClients(hold, inner)),
    // A call that must try another member neither waits for a rate limit nor uses up its tenant's rate.
    (inner) => requireLeader(node, inner),
    // A call that requires a leader gets etcd's error first. A call that is sent away uses up no rate either.
    node.config.redirectsClients ? (inner) => redirectCalls(node, inner) : undefined,
    // Only a call that reaches its service is charged.
    limiter && ((inner) => limitRates(node, limiter, inner, maxTxnOps)),
  ];
  return outermostFirst.reduceRight((inner, wrap) => wrap?.(inner) ?? inner, methods);
}
