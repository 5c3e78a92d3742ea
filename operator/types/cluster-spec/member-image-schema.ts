import type { Schema } from "../schema/schema.ts";

/** The schema of `spec.image`, the members' container image. */
export const IMAGE = {
  type: "object",
  description: "The members' container image. Defaults to the operator's image.",
  default: {},
  properties: {
    repository: {
      type: "string",
      description:
        "The image repository without a tag, such as registry.example.com/kvorum. Defaults to the operator's repository.",
      minLength: 1,
      maxLength: 255,
      "x-kubernetes-validations": [
        {
          rule: "!self.contains('@') && self.matches('^[a-zA-Z0-9.-]+(:[0-9]+)?(/[a-z0-9._-]+)*$') && !self.matches('^[^/]*:[0-9]+$')",
          message:
            "must be a repository without a tag or digest: set the tag in spec.version and the digest in spec.image.digest",
        },
      ],
    },
    digest: {
      type: "string",
      description: "The image digest: sha256: followed by 64 hex digits. Takes precedence over the tag.",
      maxLength: 71,
      "x-kubernetes-validations": [
        {
          rule: "self.matches('^sha256:[0-9a-f]{64}$')",
          message: "must be sha256: followed by 64 lower-case hex digits, as printed by `docker images --digests`",
        },
      ],
    },
    pullPolicy: {
      type: "string",
      description: "The image pull policy.",
      enum: ["IfNotPresent", "Always", "Never"],
      default: "IfNotPresent",
    },
    pullSecrets: {
      type: "array",
      description: "The Secrets used to pull the image.",
      maxItems: 8,
      "x-kubernetes-list-type": "map",
      "x-kubernetes-list-map-keys": ["name"],
      items: {
        type: "object",
        required: ["name"],
        properties: { name: { type: "string", description: "The name of the Secret.", minLength: 1, maxLength: 253 } },
      },
    },
  },
} as const satisfies Schema;
