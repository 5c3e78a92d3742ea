import type { Rule, Schema } from "../schema/schema.ts";

/** The schema of `spec.auth`. */
export const AUTH = {
  type: "object",
  description:
    "Client authentication. The common name of a client's certificate is its user name. Use EtcdUser resources to create users and their certificates. If unset, the operator does not change the authentication setting, and a new EtcdUser gets its Secret only if authentication is on.",
  required: ["enabled"],
  properties: {
    enabled: {
      type: "boolean",
      description:
        "If true, each client may do only what its user's roles allow. Requires tls.mode Required. If false, every client has full access, also with the Secret of an EtcdUser.",
    },
  },
} as const satisfies Schema;

/**
 * Authentication requires TLS, because the operator needs a client certificate to keep managing the members.
 *
 * The rule accepts an unset `tls.mode`, because a new cluster has TLS by default. A rule on the spec cannot read the
 * status, so for an existing cluster without TLS the operator reports the problem in the status instead.
 */
export const AUTH_REQUIRES_TLS_RULE: Rule = {
  rule: "!has(self.auth) || !self.auth.enabled || !has(self.tls) || !has(self.tls.mode) || self.tls.mode == 'Required'",
  message:
    "auth.enabled requires tls.mode Required, because the operator authenticates with a certificate: set tls.mode to Required, or auth.enabled to false",
  fieldPath: ".auth",
};
