import { ANNOTATIONS } from "../names.ts";
import type { FromSchema, Schema } from "../schema/schema.ts";
import { text, time } from "../schema/status-fields.ts";

const DISCLOSURE = {
  type: "object",
  required: ["kind", "name", "origin"],
  properties: {
    kind: { type: "string", description: "The kind of the credential's object.", enum: ["Secret", "ServiceAccount"] },
    name: text("The name of that object."),
    origin: text("The scheme, host and port of the server that gets the password or the token."),
  },
} as const satisfies Schema;

/** `EtcdBackupStore.status`. */
export const ETCD_BACKUP_STORE_STATUS = {
  type: "object",
  description: "What the operator has recorded about the store.",
  properties: {
    destination: text("Where the backups go, and whether they are encrypted."),
    lastChange: {
      type: "object",
      description: "The last change of the destination.",
      required: ["time", "from"],
      properties: { time: time("When the operator saw the change."), from: text("The destination before it.") },
    },
    keptDisclosures: {
      type: "array",
      description: `The credentials that the store already sent before the operator began to require the annotation ${ANNOTATIONS.sendTo}. Each stays allowed until the spec drops it, or its object gets that annotation.`,
      maxItems: 4,
      "x-kubernetes-list-type": "atomic",
      items: DISCLOSURE,
    },
  },
} as const satisfies Schema;

/** What the operator has recorded about a store. */
export type EtcdBackupStoreStatus = FromSchema<typeof ETCD_BACKUP_STORE_STATUS>;

/** A credential that a store's Jobs send to a server, which could then use it. */
export type Disclosure = FromSchema<typeof DISCLOSURE>;
