import {
  AUDIT_OPERATIONS,
  MAX_AUDIT_RULES,
  MAX_LIMIT_ENTRIES,
  MAX_NAME_BYTES,
  type LimitName,
} from "../../../server/state/policy/policy.ts";
import type { Rule, Schema } from "../schema/schema.ts";

/** Matches a number with an optional unit of at least 1,000. */
export const LIMIT_PATTERN = "^[0-9]+([.][0-9]+)?([KMGTP]i|[kMGTP])?$";

/**
 * The schema of a limit. It has a pattern instead of a CEL rule, because Kubernetes 1.29 ignores the `maxLength` of an
 * int-or-string field when it estimates a rule's cost. Such a rule exceeds the budget in a list of 2,000 entries.
 */
const AMOUNT = {
  "x-kubernetes-int-or-string": true,
  maxLength: 32,
  pattern: LIMIT_PATTERN,
  minimum: 0,
} as const satisfies Schema;

const RATE = { ...AMOUNT, minimum: 1 } as const satisfies Schema;

const LIMIT_FIELDS = {
  bytes: {
    ...AMOUNT,
    description: "The quota on the size of the current keys and values, such as 500Mi. History does not count.",
  },
  keys: { ...AMOUNT, description: "The quota on the number of keys." },
  requestsPerSecond: { ...RATE, description: "The rate of requests that each member accepts." },
  readBytesPerSecond: { ...RATE, description: "The rate at which each member returns data, such as 10Mi." },
  writeBytesPerSecond: { ...RATE, description: "The rate at which each member accepts writes, such as 1Mi." },
  watches: { ...AMOUNT, description: "The maximum number of open watches on each member." },
  leases: { ...AMOUNT, description: "The maximum number of existing leases that each member grants to the user." },
} as const satisfies Record<LimitName, Schema>;

const NO_STAR_RULE: Rule = {
  rule: "!self.endsWith('*')",
  message: "a prefix is not a pattern: remove the *",
};

const PREFIX = {
  type: "string",
  maxLength: MAX_NAME_BYTES,
  "x-kubernetes-validations": [NO_STAR_RULE],
} as const satisfies Schema;

const USER = { type: "string", minLength: 1, maxLength: MAX_NAME_BYTES } as const satisfies Schema;

/** The schema of `spec.limits`. It has the fields of `limits` in the server's policy file. */
export const LIMITS = {
  type: "array",
  description:
    "Quotas and rate limits for key prefixes and users. An entry without limits only measures usage. The first entry here or in audit.rules restarts the members once, and later changes restart nothing. See docs/operator/tenants.md.",
  maxItems: MAX_LIMIT_ENTRIES,
  "x-kubernetes-list-type": "atomic",
  items: {
    type: "object",
    properties: {
      prefix: {
        ...PREFIX,
        description: "Applies the limits to all keys with this prefix together. If prefixes nest, every entry applies.",
      },
      eachUnder: {
        type: "string",
        description:
          "Gives each tenant under this prefix its own limits. With /tenants/, the tenants are /tenants/a/, /tenants/b/ and so on. An entry for a tenant's prefix replaces these limits for that tenant.",
        maxLength: MAX_NAME_BYTES,
        "x-kubernetes-validations": [
          { rule: "self.endsWith('/')", message: "eachUnder must end with a slash, as in /tenants/" },
        ],
      },
      user: { ...USER, description: "Applies the limits to the requests of this etcd user. It needs no EtcdUser." },
      ...LIMIT_FIELDS,
    },
    "x-kubernetes-validations": [
      {
        rule: "(has(self.prefix) ? 1 : 0) + (has(self.eachUnder) ? 1 : 0) + (has(self.user) ? 1 : 0) == 1",
        message: "set exactly one of prefix, eachUnder and user",
      },
      {
        rule: "!has(self.user) || !(has(self.bytes) || has(self.keys))",
        message: "bytes and keys cannot apply to a user: set them in an entry for the user's prefix",
      },
      {
        rule: "has(self.user) || !has(self.leases)",
        message: "leases cannot apply to a prefix: set it in an entry for the prefix's user",
      },
    ],
  },
} as const satisfies Schema;

/** The schema of `spec.audit`. It has the fields of `audit` in the server's policy file. */
export const AUDIT = {
  type: "object",
  description: "The audit log, which each member writes to its standard output. See docs/operator/tenants.md.",
  properties: {
    rules: {
      type: "array",
      description: "The calls to record. A call is recorded once if it matches all fields of any rule.",
      maxItems: MAX_AUDIT_RULES,
      "x-kubernetes-list-type": "atomic",
      items: {
        type: "object",
        required: ["operations"],
        properties: {
          prefix: { ...PREFIX, description: "Matches only calls that concern a key with this prefix." },
          user: { ...USER, description: "Matches only the calls of this etcd user." },
          operations: {
            type: "array",
            description: "The kinds of call to record.",
            minItems: 1,
            maxItems: AUDIT_OPERATIONS.length,
            "x-kubernetes-list-type": "set",
            items: { type: "string", enum: AUDIT_OPERATIONS },
          },
        },
      },
    },
  },
} as const satisfies Schema;
