import { RETRY_MS, wait } from "./decide.ts";
import type { Decision } from "./decision.ts";
import type { Observation } from "./observation.ts";

/**
 * Disables authentication when `spec.auth` asks for it. This rule runs before the rollout, because the next member to
 * restart may accept clients that have no certificate.
 */
export function authenticationOff({ cluster: { auth }, latched }: Observation): Decision | undefined {
  if (auth?.wanted !== false || auth.isOn !== true) return undefined;
  const message = "authentication is turned off, as spec.auth says";
  const { operation } = latched;
  return { step: { kind: "DisableAuth" }, reason: "ChangingAuthentication", message, ...(operation && { operation }) };
}

/**
 * Enables authentication when `spec.auth` asks for it, or reports what prevents that. This rule runs last: from then on
 * the operator needs a client certificate to manage the members, so every member must already accept one.
 */
export function authenticationOn({ cluster: { auth, tls } }: Observation): Decision | undefined {
  if (auth?.isOn === true && auth.keepsTls) {
    const message =
      "members go on taking clients with TLS: authentication is on, and the operator would have no login without a " +
      "certificate; write spec.auth.enabled: false, or spec.tls.mode: Optional";
    return wait("TlsNeeded", message, RETRY_MS.person);
  }
  if (auth?.wanted !== true || auth.isOn === true) return undefined;
  if (auth.isOn === undefined)
    return wait("ChangingAuthentication", "no member says yet whether authentication is on", RETRY_MS.process);
  if (auth.lacksTls === true) {
    const message = "authentication needs members that take clients with TLS alone: write spec.tls.mode: Required";
    return wait("TlsNeeded", message, RETRY_MS.person);
  }
  if (tls.mode !== "Required") {
    const message = "authentication is turned on as soon as all members take clients with TLS alone";
    return wait("ChangingAuthentication", message, RETRY_MS.pod);
  }
  if (auth.waitsFor !== undefined) {
    const message = `authentication is turned on as soon as EtcdUser ${auth.waitsFor} is ready, so that its application goes on`;
    return wait("ChangingAuthentication", message, RETRY_MS.process);
  }
  const message = "authentication is turned on, with the operator as the user root";
  return { step: { kind: "EnableAuth" }, reason: "ChangingAuthentication", message };
}
