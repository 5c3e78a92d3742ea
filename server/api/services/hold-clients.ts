import { DomainError } from "../../lib/base/domain-error.ts";
import { Health } from "../../lib/proto/gen/health_pb.js";
import { Membership } from "../../lib/proto/gen/kvorum_membership_pb.js";
import type { BoundMethod, CallContext, StreamCall } from "../../lib/rpc/service.ts";
import type { Access } from "./access.ts";

/** The common name of the certificates with which the operator and its Jobs call a member. */
const OPERATOR_NAME = "root";

/** Keeps clients away from restored data until the operator has corrected its users. */
export interface ClientHold {
  readonly isActive: () => boolean;
  readonly access: Pick<Access, "certificateUser">;
}

/**
 * Refuses every caller but the operator while the hold is active. No member may be added either, because a member that
 * joins has no hold, and would serve the same data.
 */
export function holdClients({ isActive, access }: ClientHold, methods: readonly BoundMethod[]): readonly BoundMethod[] {
  return methods.map((method) => {
    // It reveals no data, and a client whose health check has failed backs off for longer than the hold lasts.
    if (method.service === Health.typeName) return method;
    const addsMembers = method.name === "MemberAdd" || method.service === Membership.typeName;
    const check = (call: CallContext): void => {
      if (isActive() && (addsMembers || access.certificateUser(call) !== OPERATOR_NAME))
        throw new DomainError("clients-held");
    };
    if (method.kind === "unary") {
      const { handle } = method;
      return {
        ...method,
        handle: (request, call) => {
          check(call);
          return handle(request, call);
        },
      };
    }
    const { handle } = method;
    return {
      ...method,
      handle: async (call: StreamCall<unknown, unknown>) => {
        check(call);
        await handle(call);
      },
    };
  });
}
