import { RETRY_MS, act, wait } from "./make-decision.ts";
import type { Decision } from "./decision.ts";
import type { Observation } from "./observation.ts";

/**
 * Plans to correct the users of restored data, and to admit its clients. The rule comes before all others, because the
 * clients are waiting. It needs no healthy member: an alarm from the snapshot does not keep users from being changed.
 */
export function planAdmitClients({ cluster: { auth }, pods, recorded }: Observation): Decision | undefined {
  for (const { name, uid, process } of pods) {
    if (process.kind !== "Running" || process.isLearner || process.clusterId !== recorded.clusterId) continue;
    const holdsClients = process.holdsClients === true;
    if (!holdsClients && auth?.isAccessPending !== true) continue;
    const message = `applying the EtcdUsers and spec.auth to the data of ${name}`;
    const step = { kind: "AdmitClients", pod: name, podUid: uid, holdsClients } as const;
    return act(step, "ChangingAuthentication", message, recorded.operation);
  }
  return undefined;
}

/**
 * Plans to disable authentication if `spec.auth` requests that. The planner tries this rule before the rollout, because
 * the next member to restart may accept clients that have no certificate.
 */
export function planDisableAuth({ cluster: { auth }, recorded }: Observation): Decision | undefined {
  if (auth?.desired !== false || auth.isEnabled !== true || auth.isFromStandby) return undefined;
  const message = "disabling authentication, because spec.auth.enabled is false";
  const { operation } = recorded;
  return { step: { kind: "DisableAuth" }, reason: "ChangingAuthentication", message, ...(operation && { operation }) };
}

/**
 * Plans to enable authentication if `spec.auth` requests that, or reports what prevents it. The planner tries this rule
 * after all other changes. Once authentication is enabled, the operator needs a client certificate to manage the
 * members, so every member must already accept that certificate.
 */
export function planEnableAuth({ cluster: { auth, tls } }: Observation): Decision | undefined {
  if (auth?.isFromStandby && auth.isEnabled !== undefined && auth.isEnabled !== auth.desired) {
    const message = `authentication stays ${auth.isEnabled ? "on" : "off"}, because spec.auth may date from before this site became the primary: set spec.auth.enabled to ${String(auth.isEnabled)}; once the cluster is ready, any change applies`;
    return wait("AuthStale", message, RETRY_MS.manualFix);
  }
  if (auth?.isEnabled === true && auth.keepsTls) {
    const message =
      "TLS stays enabled, because authentication is enabled and the operator needs a certificate to log in: set spec.auth.enabled to false, or spec.tls.mode to Optional";
    return wait("TlsNeeded", message, RETRY_MS.manualFix);
  }
  if (auth?.desired !== true || auth.isEnabled === true) return undefined;
  if (auth.isEnabled === undefined)
    return wait(
      "ChangingAuthentication",
      "waiting for a member to report whether authentication is enabled",
      RETRY_MS.memberProcess,
    );
  if (auth.lacksTls === true) {
    const message = "authentication requires TLS for all clients: set spec.tls.mode to Required";
    return wait("TlsNeeded", message, RETRY_MS.manualFix);
  }
  if (tls.mode !== "Required") {
    const message = "waiting for all members to require TLS before enabling authentication";
    return wait("ChangingAuthentication", message, RETRY_MS.pod);
  }
  if (auth.unreadyUser !== undefined) {
    const message = `waiting for EtcdUser ${auth.unreadyUser} to be ready before enabling authentication, so that its application keeps access`;
    return wait("ChangingAuthentication", message, RETRY_MS.memberProcess);
  }
  const message = "enabling authentication, with the operator as the user root";
  return { step: { kind: "EnableAuth" }, reason: "ChangingAuthentication", message };
}
