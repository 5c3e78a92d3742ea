import type { BoundMethod, CallContext, StreamCall } from "../../../lib/rpc/service.ts";
import { observeOutcome } from "../observe-outcome.ts";
import { WrappedCall } from "../wrapped-call.ts";
import { WrappedStream } from "../wrapped-stream.ts";
import type { AuditLog } from "./audit-log.ts";
import { AUDITED_METHODS } from "./audited-methods.ts";
import { CallAuditor } from "./call-auditor.ts";

/** Wraps methods so that their calls reach the audit log. A line is queued before its call's response is sent. */
export function auditCalls(methods: readonly BoundMethod[], log: AuditLog): readonly BoundMethod[] {
  return methods.map((method) => {
    const { name } = method;
    if (method.kind === "unary") {
      const { handle } = method;
      // A stream or a waiting call may outlast the rules with which it started.
      const mayOutlastRules = AUDITED_METHODS[name]?.waitsInQueue === true;
      return {
        ...method,
        handle: (request, call) => {
          if (!log.hasRules && !mayOutlastRules) return handle(request, call);
          const auditor = new CallAuditor(log, name, call.origin, request);
          return runAudited(auditor, () => handle(request, new AuditedCall(call, auditor)));
        },
      };
    }
    const { handle } = method;
    const hasKeys = AUDITED_METHODS[name]?.keys !== undefined;
    return {
      ...method,
      handle: async (call: StreamCall<unknown, unknown>) => {
        const auditor = new CallAuditor(log, name, call.origin, undefined);
        const requests = hasKeys ? noteRequests(call.requests, auditor) : call.requests;
        await runAudited(auditor, () => handle(new AuditedStream(call, auditor, requests)));
      },
    };
  });
}

/** Runs a handler, and records its end. */
function runAudited(auditor: CallAuditor, handle: () => unknown): unknown {
  return observeOutcome(handle, (isSuccess, outcome) =>
    isSuccess ? auditor.finish(outcome, undefined) : auditor.finish(undefined, outcome),
  );
}

async function* noteRequests(requests: AsyncIterable<unknown>, auditor: CallAuditor): AsyncGenerator<unknown> {
  for await (const request of requests) {
    auditor.request = request;
    yield request;
  }
}

/** The context of a unary call, with its auditor. */
class AuditedCall extends WrappedCall {
  readonly #auditor: CallAuditor;

  constructor(call: CallContext, auditor: CallAuditor) {
    super(call);
    this.#auditor = auditor;
  }

  override get audit(): CallAuditor {
    return this.#auditor;
  }
}

/** A stream with its auditor. */
class AuditedStream extends WrappedStream {
  readonly requests: AsyncIterable<unknown>;
  readonly #auditor: CallAuditor;

  constructor(call: StreamCall<unknown, unknown>, auditor: CallAuditor, requests: AsyncIterable<unknown>) {
    super(call);
    this.#auditor = auditor;
    this.requests = requests;
  }

  override get audit(): CallAuditor {
    return this.#auditor;
  }
}
