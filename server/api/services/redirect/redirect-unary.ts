import type { Compatibility } from "../../../lib/base/compatibility.ts";
import type { DomainError } from "../../../lib/base/domain-error.ts";
import type { Redirection } from "../../../lib/base/redirection.ts";
import { pause } from "../../../lib/ports/pause.ts";
import type { BoundMethod, CallContext } from "../../../lib/rpc/service.ts";
import { consistencyLevels, type ConsistencyLevel } from "../consistency-levels.ts";
import { WrappedCall } from "../wrapped-call.ts";
import { followsRedirects, isFromGoClient } from "../../../lib/rpc/follows-redirects.ts";
import type { Redirector } from "./redirector.ts";

type UnaryMethod = Extract<BoundMethod, { readonly kind: "unary" }>;
type LevelRule = ConsistencyLevel | ((request: unknown, compatibility: Compatibility) => ConsistencyLevel);

/**
 * The services whose calls have at most one proposal that changes data. A call of Lock or Election has several, so an
 * earlier one may have taken effect. Membership and maintenance calls are an administrator's, who wants one answer.
 */
const SERVICES = new Set(["etcdserverpb.KV", "etcdserverpb.Lease", "etcdserverpb.Auth"]);
/** The reads that etcd's Go client repeats after any Unavailable, so that their refusal can name its cause. */
const REPEATED_READS = new Set(["Range", "LeaseTimeToLive", "MemberList"]);

/** Makes an impaired member refuse a method's calls that need its peers, as long as they have had no effect. */
export function redirectUnary(redirector: Redirector, method: UnaryMethod): UnaryMethod {
  const isRepeatedRead = REPEATED_READS.has(method.name);
  if (!SERVICES.has(method.service) && !isRepeatedRead) return method;
  const { node, holdMs } = redirector;
  const { handle } = method;
  const rule = consistencyLevels[method.path as keyof typeof consistencyLevels] as LevelRule;
  const needsPeers = (request: unknown): boolean =>
    (typeof rule === "function" ? rule(request, node.machine.compatibility) : rule) !== "own-state";
  const mustRefuse = (request: unknown, call: CallContext): boolean =>
    node.impairment.cause !== undefined && (needsPeers(request) || redirector.awaitsLogin(call));
  const handleAfterHold = async (request: unknown, call: RedirectableCall): Promise<unknown> => {
    await pause(node.clock, holdMs);
    if (mustRefuse(request, call)) throw call.refuse();
    return handle(request, call);
  };
  return {
    ...method,
    handle: (request, context) => {
      if (!followsRedirects(context)) return handle(request, context);
      if (node.isLearner && needsPeers(request)) redirector.leaveLearner(context);
      const call = new RedirectableCall(context, redirector, isRepeatedRead);
      return mustRefuse(request, call) ? handleAfterHold(request, call) : handle(request, call);
    },
  };
}

/** The context of a call that the proposal queue and the read barrier may refuse. */
class RedirectableCall extends WrappedCall implements Redirection {
  readonly #redirector: Redirector;
  readonly #isRepeatedRead: boolean;

  constructor(call: CallContext, redirector: Redirector, isRepeatedRead: boolean) {
    super(call);
    this.#redirector = redirector;
    this.#isRepeatedRead = isRepeatedRead;
  }

  override get redirection(): Redirection {
    return this;
  }

  refuse(): DomainError {
    return this.#redirector.refuse(this, isFromGoClient(this) && !this.#isRepeatedRead ? "not-submitted" : "impaired");
  }
}
